package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.Connection;
import java.sql.SQLException;
import java.text.Normalizer;
import java.time.Duration;
import java.util.Map;
import javax.sql.DataSource;
import leasehold.HeldException;
import leasehold.Item;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.Outbox;
import leasehold.RefusedException;
import leasehold.TestLeasehold;
import leasehold.TooLateException;
import leasehold.spring.InProcessLeasehold;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** The same story on a server and in the kit, in JPA's transactions. */
@SpringBootTest(properties = {"spring.batch.job.enabled=false", "logging.level.root=WARN"})
abstract class OutboxTest {
    static final String KEY = Normalizer.normalize("계약서 ?'.pdf", Normalizer.Form.NFD);
    static final Duration YEAR = Duration.ofDays(365);

    @Autowired Leasehold client;
    @Autowired TransactionTemplate transactions;

    @SpringBootApplication
    static class Application {}

    /** Makes the waiting row too late, and returns its payload. */
    abstract String send();

    void inTransaction(Runnable work) {
        transactions.executeWithoutResult(status -> work.run());
    }

    @Test
    void followsTheTransaction() {
        Outbox files = client.outbox("files");
        transactions.executeWithoutResult(status -> {
            files.enqueue("rolled back", null, Duration.ZERO);
            status.setRollbackOnly();
        });
        inTransaction(() -> {
            files.enqueue(KEY, Map.of("n", 1), Duration.ofMinutes(1));
            files.enqueue(KEY, Map.of("n", 2), YEAR);
            files.enqueue("undone", null, YEAR);
            files.withdraw("undone");
            assertFalse(files.withdrawIfPresent("undone"));
        });
        assertThrows(TooLateException.class, () -> inTransaction(() -> {
            files.withdraw(KEY);
            files.withdraw("rolled back");
        }));
        assertEquals("{\"n\":2}", send().replace(" ", ""));
        assertThrows(TooLateException.class, () -> inTransaction(() -> files.withdrawIfPresent(KEY)));
    }

    @Test
    void refusesInvalidCalls() {
        Outbox files = client.outbox("files");
        assertThrows(IllegalStateException.class, () -> files.enqueue("a", null, YEAR));
        assertThrows(IllegalArgumentException.class, () -> client.outbox("Files"));
        assertThrows(IllegalArgumentException.class, () -> inTransaction(() -> files.enqueue("a\n", null, YEAR)));
        assertThrows(IllegalArgumentException.class, () -> inTransaction(() -> files.withdraw("~bundle/1")));
        assertThrows(IllegalArgumentException.class,
                () -> inTransaction(() -> files.enqueue("a", null, YEAR.negated())));
    }

    static class OnServer extends OutboxTest {
        @Autowired JdbcTemplate jdbc;
        @Autowired DataSource source;

        @Override
        String send() {
            jdbc.update("UPDATE " + System.getenv("OUTBOX_TABLE") + " SET serial = 1");
            return jdbc.queryForObject("SELECT payload FROM " + System.getenv("OUTBOX_TABLE"), String.class);
        }

        @Test
        void takesAPlainConnection() throws SQLException {
            try (Connection connection = source.getConnection()) {
                Outbox plain = client.outbox("plain");
                assertThrows(IllegalStateException.class, () -> plain.enqueue(connection, "a", null, YEAR));
                connection.setAutoCommit(false);
                plain.enqueue(connection, "a", null, YEAR);
                assertTrue(plain.withdrawIfPresent(connection, "a"));
                assertTrue(assertThrows(SQLException.class, () -> client.pool("plain").enqueue(connection, "a", null))
                        .getMessage().contains("use Leasehold.outbox"));
                connection.rollback();
            }
        }

        @Test
        void namesTheRemedyWithoutAnOutbox() throws SQLException {
            try (Connection connection = java.sql.DriverManager.getConnection(System.getenv("BARE_DATABASE"))) {
                connection.setAutoCommit(false);
                assertTrue(assertThrows(LeaseException.class, () -> client.outbox("files").withdraw(connection, "a"))
                        .getMessage().contains("leasectl outbox install"));
            }
        }
    }

    @InProcessLeasehold
    static class InKit extends OutboxTest {
        @Autowired TestLeasehold kit;

        @Override
        String send() {
            assertNull(kit.state("files", KEY));
            kit.forward("files");
            assertNull(kit.state("files", "rolled back"));
            assertNull(kit.state("files", "undone"));
            return kit.payload("files", KEY).toString();
        }

        @Test
        void runsAKeyAgainWhenItsFirstItemHasEnded() throws Exception {
            for (int n : new int[] {1, 2}) {
                inTransaction(() -> client.outbox("files").enqueue(KEY, Map.of("n", n), Duration.ZERO));
            }
            assertEquals(1, kit.payload("files", KEY).get("n").asInt());
            kit.cancel("files", KEY);
            assertEquals("ready", kit.state("files", KEY));
            assertEquals(2, kit.payload("files", KEY).get("n").asInt());
        }

        @Test
        void refusesWhatTheCoordinatorRefuses() {
            assertThrows(RefusedException.class, () -> client.pool("delivery").delay(YEAR).request("a"));
            assertThrows(RefusedException.class, () -> client.pool("delivery").request(KEY));
            assertThrows(SQLException.class, () -> client.pool("delivery").delay(YEAR).enqueue(null, "a", null));
            Item cleanup = kit.item("cleanup", "f1", null);
            assertThrows(HeldException.class, () -> kit.run("file-write", "w", "file/f1"));
            kit.handle(cleanup, item -> { });
            kit.run("file-write", "w", "file/f1", "file/f2");
            assertThrows(IllegalStateException.class, () -> kit.item("cleanup", "f2", null));
        }
    }
}
