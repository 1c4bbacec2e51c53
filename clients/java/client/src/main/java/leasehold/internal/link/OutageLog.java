package leasehold.internal.link;

import java.lang.reflect.Field;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import leasehold.internal.text.Messages;
import org.apache.kafka.clients.FetchSessionHandler;
import org.apache.kafka.clients.Metadata;
import org.apache.kafka.clients.NetworkClient;
import org.slf4j.Logger;
import org.slf4j.helpers.MessageFormatter;

/**
 * Turns Kafka's lines about failed connections into one explanation, and then one line a minute. Thread-safe.
 *
 * <p>Each Kafka client logs several lines for each attempt, and must try often, so that a lease survives a failover.
 * Raising the level of its loggers would also silence the application's own Kafka clients. So this class wraps the
 * loggers of single instances.
 */
final class OutageLog {
    static final long REPEAT_MS = 60_000;
    /** A failure after so long a silence is explained again. */
    private static final long NEW_OUTAGE_MS = 300_000;
    /** These fields lead from a producer or a consumer to its parts that log failed connections. */
    private static final Set<String> PARTS =
            Set.of("delegate", "sender", "client", "metadata", "fetcher", "sessionHandlers");
    private static final Pattern FAILURE =
            Pattern.compile("could not be established|^Error connecting to node|connection setup timeout");
    private static final Pattern CONSEQUENCE = Pattern.compile(
            "^(Node|Bootstrap broker) .* disconnected|^Rebootstrapping|^Cancelled in-flight|^Error sending fetch");

    private long loggedAt = -NEW_OUTAGE_MS;

    /** Returns the same producer or consumer. It keeps its own loggers if the logger leasehold is at DEBUG. */
    <T> T attachTo(T client) {
        try {
            if (!Link.LOG.isDebugEnabled()) {
                wrapLoggersOf(client, client);
            }
        } catch (IllegalAccessException | RuntimeException | LinkageError closed) {
            Link.LOG.info("Kafka's client will log each failed connection: {}", closed.toString());
        }
        return client;
    }

    private void wrapLoggersOf(Object part, Object client) throws IllegalAccessException {
        if (part instanceof Map<?, ?> sessions) {
            for (Object session : sessions.values()) {
                wrapLoggersOf(session, client);
            }
            return;
        }
        boolean logsConnections =
                part instanceof NetworkClient || part instanceof Metadata || part instanceof FetchSessionHandler;
        for (Field field : fieldsOf(part)) {
            if (logsConnections && field.getType() == Logger.class) {
                field.setAccessible(true);
                field.set(part, wrap((Logger) field.get(part), client));
            } else if (!logsConnections && PARTS.contains(field.getName())) {
                field.setAccessible(true);
                wrapLoggersOf(field.get(part), client);
            }
        }
    }

    private static List<Field> fieldsOf(Object part) {
        List<Field> fields = new ArrayList<>();
        for (Class<?> type = part == null ? null : part.getClass(); type != null; type = type.getSuperclass()) {
            fields.addAll(List.of(type.getDeclaredFields()));
        }
        return fields;
    }

    private Object wrap(Logger original, Object client) {
        if (Proxy.isProxyClass(original.getClass())) {
            return original;
        }
        InvocationHandler filter = (proxy, method, arguments) ->
                absorbs(method, arguments, client) ? null : method.invoke(original, arguments);
        return Proxy.newProxyInstance(Logger.class.getClassLoader(), new Class<?>[] {Logger.class}, filter);
    }

    /** Every other line passes, such as that of a failed login. */
    private boolean absorbs(Method method, Object[] arguments, Object client) {
        boolean isShown = method.getName().equals("warn") || method.getName().equals("info");
        if (!isShown || !(arguments[0] instanceof String format)) {
            return false;
        }
        if (!FAILURE.matcher(format).find()) {
            return CONSEQUENCE.matcher(format).find();
        }
        attachTo(client); // A consumer has begun fetch sessions since. This is the thread that polls it.
        Object[] values = Arrays.copyOfRange(arguments, 1, arguments.length);
        if (values.length == 1 && values[0] instanceof Object[] several) {
            values = several;
        }
        var line = MessageFormatter.arrayFormat(format, values);
        note(line.getThrowable() == null ? line.getMessage() : line.getMessage() + ": " + line.getThrowable());
        return true;
    }

    synchronized void note(String cause) {
        long silenceMs = Link.now() - loggedAt;
        if (silenceMs < REPEAT_MS) {
            return;
        }
        loggedAt = Link.now();
        if (silenceMs < NEW_OUTAGE_MS) {
            Link.LOG.warn(Messages.KAFKA_STILL_UNREACHABLE.of(cause));
        } else {
            Link.LOG.warn(Messages.KAFKA_UNREACHABLE.of("leasehold.enabled=false", cause));
        }
    }
}
