package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import leasehold.BasisChangedException;
import leasehold.JobCall;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** A job meets changes that fire no trigger, and a migration of a watched table. DATABASE replicates SOURCE. */
class VerdictTest extends Books {
    private void pay(JobPeriod job) {
        job.onStartOver(this::discard);
        payForGood(job);
    }

    private void payForGood(JobPeriod job) {
        job.inChunks(0, after -> {
            List<Distributor.Contract> page = royalties.page(after, size);
            page.forEach(one -> royalties.pay(name, one, job.fence()));
            hook(after);
            return page.isEmpty() ? null : page.get(page.size() - 1).id;
        });
    }

    private static void await(String query) throws InterruptedException {
        long until = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (OTHER.queryForList(query).isEmpty()) {
            assertTrue(System.nanoTime() < until, query);
            Thread.sleep(20);
        }
    }

    private void replicateAt(int position, int rate) {
        hooks.put(position, () -> {
            new JdbcTemplate(new DriverManagerDataSource(System.getenv("SOURCE")))
                    .update("UPDATE contract SET rate = ?", rate);
            await("SELECT 1 FROM contract WHERE rate = " + rate);
        });
    }

    @Test
    @EnabledIfEnvironmentVariable(named = "SOURCE", matches = ".+")
    void ratesThatArriveByReplicationNeverFinishAtTwo() throws Exception {
        replicateAt(10, 61);
        assertThrows(BasisChangedException.class, () -> royalties.settle(name, this::pay));
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::pay));
        assertAllPaidAt(61);
    }

    @Test
    @EnabledIfEnvironmentVariable(named = "SOURCE", matches = ".+")
    void aFailureBeforeTheComparisonDoesNotSkipIt() throws Exception {
        replicateAt(10, 62);
        assertThrows(ArithmeticException.class, () -> royalties.settle(name, job -> {
            pay(job);
            throw new ArithmeticException();
        }));
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::pay));
        assertAllPaidAt(62);
    }

    @Test
    void anEditAfterTheLastChunkBlocksAJobThatCannotDiscardOnlyOnMysql() throws Exception {
        assertThrows(ArithmeticException.class, () -> royalties.settle(name, job -> {
            payForGood(job);
            throw new ArithmeticException();
        }));
        setRate(60);
        if (System.getenv("DATABASE").contains("postgresql")) {
            assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payForGood));
        } else { // Only the completion compares the rows there, so the edit may have come before the last chunk.
            assertThrows(BasisChangedException.class, () -> royalties.settle(name, this::payForGood));
        }
        assertAllPaidAt(70);
    }

    @Test
    void aMigrationOfAWatchedTableGoesFirst() throws Exception {
        JobCall call = client.job(name, "2026-06").reads("contract/*").watch("SELECT total FROM sales");
        var migrated = new CompletableFuture<Void>();
        hooks.put(10, () -> {
            beans.getBean(JdbcTemplate.class).queryForList("SELECT total FROM sales");
            migrated.completeAsync(() -> {
                OTHER.execute("ALTER TABLE sales ADD COLUMN memo int");
                return null;
            });
            await(System.getenv("DATABASE").contains("postgresql") ? "SELECT 1 FROM pg_locks WHERE NOT granted"
                    : "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'ALTER%' AND state LIKE 'Wait%'");
        });
        assertSays("let a migration", assertThrows(RuntimeException.class, () -> call.execute(this::pay)));
        migrated.get(60, TimeUnit.SECONDS);
        assertEquals(JobOutcome.FINISHED, call.execute(this::pay));
        assertAllPaidAt(70);
        assertEquals(0, discards);
    }
}
