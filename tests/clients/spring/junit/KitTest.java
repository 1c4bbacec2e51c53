package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import leasehold.BasisChangedException;
import leasehold.HeldException;
import leasehold.Item;
import leasehold.LeaseLostException;
import leasehold.TestLeasehold;
import leasehold.spring.CurrentRun;
import leasehold.spring.InProcessLeasehold;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.annotation.Transactional;

/** The kit on H2, with no broker. Every test uses the name "a", which also shows the reset. */
@SpringBootTest
@InProcessLeasehold
class KitTest {
    @Autowired Shop.Work work;
    @Autowired Reports reports;
    @Autowired TestLeasehold kit;
    @Autowired JdbcTemplate jdbc;

    @BeforeEach
    void clear() {
        jdbc.update("DELETE FROM bill");
    }

    private boolean payOnce() throws SQLException {
        boolean isNew = CurrentRun.get().once(DataSourceUtils.getConnection(jdbc.getDataSource()), "pay");
        if (isNew) {
            jdbc.update("INSERT INTO bill VALUES ('a', 1)");
        }
        return isNew;
    }

    private Callable<Object> payThen(Runnable next) {
        return () -> {
            payOnce();
            next.run();
            return null;
        };
    }

    private int bills() {
        return jdbc.queryForObject("SELECT count(*) FROM bill", int.class);
    }

    @Test
    void anExpiryRollsBackTheWorkAndItsKey() throws Exception {
        assertThrows(LeaseLostException.class, () -> work.own("a", payThen(() -> kit.expire("settlement", "a"))));
        assertEquals(0, bills());
        work.own("a", payThen(() -> CurrentRun.get().finish(Map.of("attempt", CurrentRun.get().attempt()))));
        assertEquals(1, bills());
        assertEquals(2, kit.result("settlement", "a").get("attempt").asInt());
    }

    @Test
    @Transactional
    void aCancelIsSeenInsideTheTestsTransaction() {
        assertThrows(LeaseLostException.class, () -> work.own("a", payThen(() -> kit.cancel("settlement", "a"))));
        assertEquals("cancelled", kit.state("settlement", "a"));
    }

    @Test
    void aCallFromTheApplicationsTransactionIsStillRefused() {
        assertThrows(IllegalStateException.class, () -> work.tx(() -> work.own("a", () -> null)));
    }

    @Test
    void aCommittedEffectIsADuplicateUntilAnEditStopsTheWork() {
        Callable<Object> twice = () -> {
            work.tx(this::payOnce);
            assertFalse((Boolean) work.tx(this::payOnce));
            throw new ArithmeticException();
        };
        assertThrows(ArithmeticException.class, () -> work.leased("a", twice));
        assertThrows(ArithmeticException.class, () -> work.leased("a", twice));
        kit.editRows("settlement", "a");
        assertFalse(assertThrows(BasisChangedException.class, () -> work.leased("a", twice)).hasFinished());
        assertEquals(1, bills());
    }

    @Test
    void enqueueFollowsTheTransaction() throws Exception {
        Callable<Object> enqueue = () -> {
            var connection = DataSourceUtils.getConnection(jdbc.getDataSource());
            kit.client().pool("cleanup").enqueue(connection, "a", Map.of("n", 1));
            return null;
        };
        assertThrows(ArithmeticException.class, () -> work.tx(() -> {
            enqueue.call();
            throw new ArithmeticException();
        }));
        assertNull(kit.state("cleanup", "a"));
        work.tx(enqueue);
        assertEquals(1, kit.payload("cleanup", "a").get("n").asInt());
    }

    @Test
    void anItemOrABatchIsHandledOnThisThread() {
        Item item = kit.item("cleanup", "a", Map.of("n", 1));
        assertEquals("finished", kit.handle(item, one -> one.finish(one.payload())));
        assertEquals(1, kit.result("cleanup", "a").get("n").asInt());
        Item other = kit.item("cleanup", "b", null);
        assertEquals("dead", kit.handleBatch(other, all -> all.items().get(0).fail("no", false)));
    }

    @Test
    void theShedLockGuidesJobRunsOnceWithinItsMinimumHold() {
        reports.send();
        assertEquals("finished", kit.state("settlement", "daily-report"));
        reports.send();
        var again = kit.client().run("settlement", "daily-report").again(true).minHold(Duration.ofMinutes(5));
        assertTrue(assertThrows(HeldException.class, again::start).getMessage().contains("ran recently"));
    }
}
