package leasehold.internal.money;

import java.net.ConnectException;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Tells whether an HTTP request has failed before anything reached the bank. */
public final class ConnectErrors {
    /** The search stops after this many causes, because a chain of causes can be a circle. */
    private static final int CAUSES_MAX = 20;

    private ConnectErrors() {}

    /** A failure to connect proves nothing after a redirect, because the first request has arrived. */
    public static boolean neverConnected(Throwable error) {
        List<Throwable> causes =
                Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES_MAX).toList();
        return causes.stream().anyMatch(ConnectErrors::isConnectFailure)
                && causes.stream().noneMatch(ConnectErrors::followsRedirect);
    }

    private static boolean isConnectFailure(Throwable error) {
        return error instanceof ConnectException || error instanceof UnknownHostException
                || error instanceof UnresolvedAddressException
                || error.getClass().getSimpleName().endsWith("ConnectTimeoutException");
    }

    /** Only HttpURLConnection follows a redirect in a method of its own, which a stack trace shows. */
    private static boolean followsRedirect(Throwable error) {
        return Stream.of(error.getStackTrace()).anyMatch(frame -> frame.getClassName().endsWith(".HttpURLConnection")
                && frame.getMethodName().startsWith("followRedirect"));
    }
}
