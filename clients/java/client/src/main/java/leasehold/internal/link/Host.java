package leasehold.internal.link;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;

/** This machine's name, so that an operator can find a holder. */
public final class Host {
    private static final Path KERNEL_NAME = Path.of("/proc/sys/kernel/hostname");

    /** The default that begins holder names. */
    public static final String DEFAULT_NAME = "java-" + name().split("\\.", 2)[0].replaceAll("[^A-Za-z0-9_-]", "-");

    private Host() {}

    // InetAddress also resolves the name, which can take seconds, or fail in a container.
    private static String name() {
        try {
            return Files.isReadable(KERNEL_NAME)
                    ? Files.readString(KERNEL_NAME).strip()
                    : InetAddress.getLocalHost().getHostName();
        } catch (IOException unknown) {
            return "unknown";
        }
    }
}
