package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** What the client logs while Kafka does not answer. */
class SilentBrokerTest {
    @Test
    void onlyARepeatedTimeoutIsAWarning() throws IOException {
        try (var broker = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
                var log = new Log();
                var client = Leasehold.builder().brokers("127.0.0.1:" + broker.getLocalPort()).name("silent")
                        .answerTimeout(Duration.ofSeconds(1)).build()) {
            for (int call = 0; call < 60 && log.count("[WARN] silent.") == 0; call++) {
                assertThrows(UnansweredException.class, () -> client.run("settlement", "june").execute(run -> { }));
            }
            assertEquals(1, log.count("[INFO] silent."));
            assertEquals(1, log.count("[WARN] silent."));
        }
    }
}
