package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import leasehold.BasisChangedException;
import leasehold.Handler;
import leasehold.HeldException;
import leasehold.JobCall;
import leasehold.JobOutcome;
import leasehold.JobPart;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.Leasehold;
import leasehold.NotCommittedException;
import leasehold.Run;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** What a call of a job does in each situation, and with each mistake in the user's code. */
class JobTest extends Books {
    private Integer pay(long fence, int after, int part, int parts) throws Exception {
        positions.add(after);
        List<Distributor.Contract> page = royalties.page(after, size);
        page.stream().filter(one -> one.id % parts == part).forEach(one -> royalties.pay(name, one, fence));
        hook(after);
        return page.isEmpty() ? null : page.get(page.size() - 1).id;
    }

    private void payAll(JobPeriod job) {
        job.inChunks(0, after -> pay(job.fence(), after, 0, 1));
    }

    private void payOrStartOver(JobPeriod job) {
        job.onStartOver(this::discard);
        payAll(job);
    }

    private void payHalf() {
        failAt(20);
        assertThrows(ArithmeticException.class, () -> royalties.settle(name, this::payAll));
        assertEquals(20, count());
        positions.clear();
    }

    private void audit() {
        royalties.apart(() -> beans.getBean(JdbcTemplate.class).update("INSERT INTO audit VALUES (?)", name));
    }

    private JobCall plain(Leasehold own) {
        return own.job(name, "2026-06").reads("contract/*").database(OTHER.getDataSource());
    }

    private Integer payOn(Connection connection, long fence, int after) throws Exception {
        try (PreparedStatement insert = connection.prepareStatement(
                "INSERT INTO settled SELECT ?, id, rate, ? FROM contract WHERE id > ? AND id <= ?")) {
            insert.setString(1, name);
            insert.setLong(2, fence);
            insert.setInt(3, after);
            insert.setInt(4, after + size);
            int count = insert.executeUpdate();
            hook(after);
            return count == 0 ? null : after + size;
        }
    }

    private void payOnJdbc(JobPeriod job) {
        job.inChunks(0, after -> payOn(job.connection(), job.fence(), after));
    }

    @Test
    void aFinishedPeriodIsNotCalledAgain() throws Exception {
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payAll));
        assertEquals(JobOutcome.ALREADY_FINISHED, royalties.settle(name, this::payAll));
        assertEquals(List.of(0, 10, 20, 30, 40), positions);
        assertAllPaidAt(70);
    }

    @Test
    void aSecondCallReturnsWhileTheFirstWorks() throws Exception {
        hooks.put(10, () -> assertEquals(JobOutcome.ELSEWHERE,
                CompletableFuture.supplyAsync(() -> plain(client).execute(this::payAll)).get()));
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payAll));
        assertAllPaidAt(70);
    }

    @Test
    void theSameBasisContinuesWithAnotherChunkSize() throws Exception {
        payHalf();
        size = 7;
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payOrStartOver));
        assertEquals(List.of(20, 0), List.of(positions.get(0), discards));
        assertAllPaidAt(70);
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void auditRowsAreNotOutput(CapturedOutput log) throws Exception {
        hooks.put(0, () -> {
            audit();
            throw new ArithmeticException();
        });
        assertThrows(ArithmeticException.class, () -> royalties.settle(name, job -> {
            audit();
            payAll(job);
        }));
        setRate(60);
        hooks.put(0, this::audit);
        payHalf();
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, job -> {
            payAll(job);
            audit();
        }));
        assertTrue(log.toString().contains("wrote outside its chunks"));
        assertAllPaidAt(60);
    }

    @Test
    void aChangedBasisStartsOver() throws Exception {
        payHalf();
        setRate(60);
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payOrStartOver));
        assertEquals(1, discards);
        assertAllPaidAt(60);
    }

    @Test
    void withoutADiscardFunctionItWaitsForTheOperator() throws Exception {
        payHalf();
        setRate(60);
        assertSays("guarded rows of contract changed, after 2 chunks, at 20",
                assertThrows(BasisChangedException.class, () -> royalties.settle(name, this::payAll)));
        assertTrue(positions.isEmpty() && stuck().contains("at 20") && stuck().contains("start-over"), stuck());
        OTHER.update("DELETE FROM settled WHERE job = ?", name);
        operate("start-over", "--output-discarded");
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payAll));
        assertAllPaidAt(60);
    }

    @Test
    void workThatIsAllCommittedFinishesAfterAnEdit() throws Exception {
        assertThrows(ArithmeticException.class, () -> royalties.settle(name, job -> {
            payAll(job);
            throw new ArithmeticException();
        }));
        setRate(60);
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payOrStartOver));
        assertAllPaidAt(System.getenv("DATABASE").contains("postgresql") ? 70 : 60); // on MySQL only the close compares
    }

    @Test
    void aFurtherStepAfterAnEditRedoesTheEarlierOnes() throws Exception {
        assertThrows(ArithmeticException.class, () -> royalties.settle(name, job -> {
            payAll(job);
            throw new ArithmeticException();
        }));
        setRate(60);
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, job -> {
            payOrStartOver(job);
            job.step("summary", () -> beans.getBean(JdbcTemplate.class).update("INSERT INTO audit VALUES (?)", name));
        }));
        assertEquals(1, OTHER.queryForList("SELECT 1 FROM audit WHERE job = ?", name).size());
        assertAllPaidAt(60);
    }

    @Test
    void aWatchedChangeDoesNotFinish() throws Exception {
        JobCall call = client.job(name, "2026-06").watch("SELECT id, rate FROM contract");
        hooks.put(20, () -> setRate(60));
        assertThrows(BasisChangedException.class, () -> call.execute(this::payOrStartOver));
        // If the first digest was slow, the job leaves the comparison to its end.
        assertTrue(count() >= 20);
        assertEquals(JobOutcome.FINISHED, call.execute(this::payOrStartOver));
        assertAllPaidAt(60);
    }

    @Test
    void rowsInUseShowInStuck() throws Exception {
        try (Run other = client.run("settlement", "other-" + name.substring(4)).resources("contract/3").start()) {
            assertThrows(HeldException.class, () -> royalties.settle(name, this::payAll));
            assertTrue(stuck().contains("other-"), stuck());
            other.finish();
        }
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payAll));
        assertEquals("", stuck());
    }

    @Test
    void aCancelStopsItUntilARetry() throws Exception {
        assertThrows(LeaseLostException.class, () -> royalties.settle(name, job -> {
            job.step("before", () -> { });
            operate("cancel");
            payAll(job);
        }));
        assertEquals(JobOutcome.STOPPED, royalties.settle(name, this::payAll));
        assertEquals(0, count());
        operate("retry");
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, job -> {
            job.step("before", () -> { });
            payAll(job);
        }));
        assertAllPaidAt(70);
    }

    @Test
    void aRestoredDatabaseIsNotPaidAgain() throws Exception {
        royalties.settle(name, this::payAll);
        OTHER.update("DELETE FROM leasehold_job WHERE run = ?", run);
        assertSays("does not show", assertThrows(LeaseException.class, () -> royalties.settle(name, this::payAll)));
        assertSays("stuck", assertThrows(LeaseException.class, () -> royalties.settle(name, this::payAll)));
        assertEquals("mixed", OTHER.queryForObject("SELECT state FROM leasehold_job WHERE run = ?", String.class, run));
        assertAllPaidAt(70);
    }

    @Test
    void aRecordThatOutlivedAllOtherTablesIsNotContinued() throws Exception {
        payHalf();
        OTHER.update("UPDATE leasehold_job SET newest_table = 1 WHERE run = ?", run); // as if all were newer
        assertSays("older dump", assertThrows(LeaseException.class, () -> royalties.settle(name, this::payAll)));
        OTHER.update("UPDATE leasehold_job SET newest_table = NULL WHERE run = ?", run);
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payAll));
        assertAllPaidAt(70);
    }

    @Test
    void aTypeWithoutAGuardFailsBeforeAnyWork() {
        assertSays("add [guard track] to the set-up file", assertThrows(LeaseException.class,
                () -> client.job(name, "2026-06").reads("contract/*", "track/*").execute(this::payAll)));
        assertSays("reads or watch",
                assertThrows(IllegalStateException.class, () -> client.job(name, "2026-06").execute(this::payAll)));
        assertSays("outside a transaction", assertThrows(IllegalStateException.class, () -> beans
                .getBean(TransactionTemplate.class).execute(status -> plain(client).execute(this::payAll))));
        assertEquals(List.of(), positions);
    }

    @Test
    void anEarlyReturnIsNotAFinishAndOutputWithoutChunksIsNotRepeated() throws Exception {
        assertEquals(JobOutcome.NOT_READY, royalties.settle(name, job -> royalties.apart(() -> royalties.page(0, 1))));
        assertSays("no chunk", assertThrows(IllegalStateException.class, () -> royalties.settle(name, job -> audit())));
        assertThrows(LeaseException.class, () -> royalties.settle(name, job -> audit()));
        assertEquals(1, OTHER.queryForList("SELECT 1 FROM audit WHERE job = ?", name).size());
    }

    @Test
    void aSwallowedFailureOrAStandingPositionDoesNotFinish() {
        failAt(10);
        assertSays("returned before", assertThrows(NotCommittedException.class, () -> royalties.settle(name,
                job -> assertThrows(ArithmeticException.class, () -> payAll(job)))));
        assertSays("began at", assertThrows(IllegalStateException.class, () -> royalties.settle(name,
                job -> job.inChunks(0, after -> pay(job.fence(), after, 0, 1) - size))));
        assertSays("marked for rollback", assertThrows(NotCommittedException.class, () -> royalties.settle(name,
                job -> job.inChunks(0, after -> {
                    assertThrows(NullPointerException.class, () -> royalties.pay(name, null, 0));
                    return pay(job.fence(), after, 0, 1);
                }))));
        assertEquals(10, count());
    }

    @Test
    void outputWithoutChunksIsNotRepeatedAfterAFailure() {
        Handler<JobPeriod, Exception> code = job -> {
            royalties.page(0, 3).forEach(one -> royalties.apart(() -> royalties.pay(name, one, job.fence())));
            throw new ArithmeticException();
        };
        assertThrows(ArithmeticException.class, () -> royalties.settle(name, code));
        assertSays("stuck", assertThrows(LeaseException.class, () -> royalties.settle(name, code)));
        assertEquals(3, count());
    }

    @Test
    void outputInOtherTransactionsStartsOverAfterAFailure() throws Exception {
        failInOtherTransactions(20);
    }

    @Test
    void outputInOtherTransactionsStartsOverAfterAFailureInTheFirstChunk() throws Exception {
        failInOtherTransactions(0);
    }

    private void failInOtherTransactions(int position) throws Exception {
        failAt(position);
        assertThrows(ArithmeticException.class, () -> royalties.settle(name, job -> job.inChunks(0, after -> {
            royalties.page(after, size).forEach(one -> royalties.apart(() -> royalties.pay(name, one, job.fence())));
            hook(after);
            return after + size;
        })));
        assertEquals(position + 10, count());
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, this::payOrStartOver));
        assertAllPaidAt(70);
    }

    @Test
    void partsContinueUnlessTheirNumberChanges() throws Exception {
        for (int count : new int[] {3, 3, 4}) {
            failAt(30);
            assertThrows(ArithmeticException.class, () -> royalties.settle(name, job -> {
                job.onStartOver(this::discard);
                job.inParts("pay", count, 0, (part, after) -> pay(job.fence(), after, part, count));
            }));
            assertEquals(count - 3, discards);
        }
        assertEquals(JobOutcome.FINISHED, royalties.settle(name,
                job -> job.inParts("pay", 4, 0, (part, after) -> pay(job.fence(), after, part, 4))));
        assertAllPaidAt(70);
    }

    @Test
    void aRenamedPartDoesNotFinishOnTopOfTheOldOne() throws Exception {
        payHalf();
        assertEquals(JobOutcome.FINISHED, royalties.settle(name, job -> {
            job.onStartOver(this::discard);
            job.inChunks("renamed", 0, after -> pay(job.fence(), after, 0, 1));
        }));
        assertAllPaidAt(70);
    }

    @Test
    void aPartElsewhereCommitsOnceAndStopsWithItsAttempt() throws Exception {
        var json = new ObjectMapper();
        JobPart[] sent = {null};
        try (Leasehold worker = Leasehold.builder().brokers("127.0.0.1:1").database(OTHER.getDataSource()).build()) {
            Runnable work = () -> sent[0].inChunks(worker, 0,
                    after -> payOn(sent[0].connection(), sent[0].fence(), after));
            JobPeriod.Action elsewhere = () -> CompletableFuture.runAsync(work).exceptionally(error -> null).get();
            failAt(20);
            assertThrows(NotCommittedException.class, () -> royalties.settle(name, job -> {
                sent[0] = json.readValue(json.writeValueAsString(job.part("pay")), JobPart.class);
                elsewhere.run();
            }));
            assertThrows(LeaseException.class, work::run);
            assertEquals(20, count());
            assertEquals(JobOutcome.FINISHED, royalties.settle(name, job -> {
                sent[0] = job.part("pay");
                elsewhere.run();
                elsewhere.run();
            }));
        }
        assertAllPaidAt(70);
    }

    @Test
    void plainJdbcContinuesButNotAfterItsOwnCommit() {
        try (Leasehold own = Leasehold.builder().build()) {
            failAt(10);
            assertThrows(ArithmeticException.class,
                    () -> plain(own).execute(this::payOnJdbc));
            assertThrows(ArithmeticException.class, () -> plain(own).execute(job -> job.inChunks(0, after -> {
                assertEquals(10, after);
                payOn(job.connection(), job.fence(), after);
                job.connection().commit();
                throw new ArithmeticException();
            })));
            assertEquals(JobOutcome.FINISHED, plain(own).execute(job -> {
                job.onStartOver(() -> job.connection().createStatement()
                        .execute("DELETE FROM settled WHERE job = '" + name + "'"));
                payOnJdbc(job);
            }));
        }
        assertAllPaidAt(70);
    }

    @Test
    void aChunkThatRollsBackOrHasASuccessorDoesNotAdvance() {
        try (Leasehold own = Leasehold.builder().build()) {
            assertThrows(NotCommittedException.class, () -> plain(own).execute(job -> job.inChunks(0, after -> {
                job.connection().rollback();
                return payOn(job.connection(), job.fence(), after);
            })));
            hooks.put(0, () -> OTHER.update(
                    "UPDATE leasehold_job SET fence = fence + 1 WHERE run = ? AND part = 'main'", run));
            assertThrows(LeaseLostException.class,
                    () -> plain(own).execute(this::payOnJdbc));
        }
        assertEquals(0, count());
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void aRunWarnsWhenOnceFollowsAnUnfinishedGeneration(CapturedOutput log) throws SQLException {
        for (int generation = 1; generation <= 2; generation++) {
            try (Run run = client.run("settlement", name).again(true).start()) {
                run.transaction(OTHER.getDataSource(), connection -> run.once(connection, "pay"));
            }
            assertEquals(generation == 2, log.toString().contains("unfinished predecessor"));
        }
    }

    @Test
    void aRunPinsInTheOnlyDataSourceUnlessItOptsOut() throws SQLException {
        client.run("settlement", name).resources("contract/*").execute(held ->
                assertNotNull(assertThrows(DataAccessException.class, () -> setRate(60))));
        if (System.getenv("HAS_PINS").equals("True")) {
            client.run("settlement", name + "-edit").resources("contract/1").database((DataSource) null)
                    .execute(held -> setRate(60));
        }
    }
}
