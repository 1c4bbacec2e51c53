package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import org.junit.jupiter.api.Test;

/** A client that is switched off connects to nothing, and runs nothing. */
class DisabledClientTest {
    /** Kafka's own clients cannot be created without a broker's address. */
    private final Leasehold.Builder options = Leasehold.builder().brokers("").enabled(false);

    @Test
    void aJobDoesNotRunAndSaysSo() {
        try (var log = new Log(); var client = options.build()) {
            assertEquals(JobOutcome.STOPPED, client.job("pay", "2026-06").reads().execute(job -> fail()));
            assertEquals(JobOutcome.STOPPED, client.job("send").after("pay").release("transfers", result -> fail()));
            assertEquals(2, log.count("does not run, because Leasehold is disabled"));
        }
    }

    @Test
    void aRunFailsAndAWorkerCanBeCreated() {
        try (var client = options.build()) {
            client.worker("cleanup").start(item -> { });
            var error = assertThrows(LeaseException.class, () -> client.run("settlement", "a").execute(run -> fail()));
            assertTrue(error.getMessage().contains("leasehold.enabled=false"), error.getMessage());
        }
    }

    @Test
    void theKitRunsAllTheSame() {
        try (var kit = new TestLeasehold(options)) {
            kit.client().run("settlement", "a").execute(run -> { });
            assertEquals("finished", kit.state("settlement", "a"));
        }
    }
}
