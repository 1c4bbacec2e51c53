package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import leasehold.spring.LeasedWriter;
import leasehold.spring.StarterParts;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.step.builder.SimpleStepBuilder;
import org.springframework.jdbc.core.JdbcTemplate;

/** When a step of Spring Batch continues, starts over or is blocked. */
class JobBatchesTest extends BatchFixture {
    @Test
    void aStepWithAPositionContinues() throws Exception {
        crashInSecondChunk(declaring(), this::leasedStep);
        assertTrue(payroll.traffic.last("fail").path("reason").asText().startsWith("the step 'pay' failed"));
        assertEquals(JobOutcome.FINISHED, run(declaring(), this::leasedStep));
        assertEquals(List.of(ALL, List.of(3, 4, 5), "[]"), List.of(payroll.paid(JUNE), written, doubts()));
    }

    @Test
    void aStepWithoutAPositionStartsOver() throws Exception {
        crashInSecondChunk(declaring(), this::plainStep);
        assertEquals("1 chunk", payroll.traffic.last("fail").path("progress").asText());
        assertRefused("after some chunks", () -> run(bare(), this::plainStep));
        run(declaring(), this::plainStep);
        assertEquals(List.of(ALL, items), List.of(payroll.paid(JUNE), written));
        assertEquals(List.of("loose"), payroll.query("SELECT DISTINCT state FROM leasehold_job WHERE part <> ''"));
    }

    @Test
    void theKitCanCrashAStepWithoutAPosition() {
        payroll.kit.crashAfter(KIND, NAME, 2);
        assertThrows(LeaseException.class, () -> run(bare(), this::plainStep));
        assertEquals("1 2 3 4", payroll.paid(JUNE));
        assertEquals(List.of("loose"), payroll.query("SELECT state FROM leasehold_job WHERE part <> ''"));
    }

    @ParameterizedTest
    @CsvSource({"5 4 3, reads other items", "1, no longer has all"})
    void aStepThatReadsOtherItemsIsNotContinued(String numbers, String words) {
        crashInSecondChunk(bare(), this::leasedStep);
        items = RuleTables.words(numbers).stream().map(Integer::valueOf).toList();
        assertFinding("basis_changed", words, () -> run(bare(), this::leasedStep));
        assertEquals("1 2", payroll.paid(JUNE));
    }

    @Test
    void aStepThatHasLostItsLeasedWriterIsNotContinued() {
        crashInSecondChunk(bare(), this::leasedStep);
        assertRefused("writes outside a LeasedWriter", () -> run(bare(), this::plainStep));
        assertEquals("1 2", payroll.paid(JUNE));
    }

    private SimpleStepBuilder<Integer, Integer> auditingStep() {
        return leasedStep().processor(item -> {
            jdbc.update(AUDIT);
            return item;
        });
    }

    @Test
    void aProcessorsWritesBlockTheJob() {
        crashInSecondChunk(bare(), this::auditingStep);
        assertRefused("writes outside a LeasedWriter", () -> run(bare(), this::auditingStep));
    }

    @Test
    void aReplayThatCommitsElsewhereBlocksTheJob() {
        crashInSecondChunk(bare(), this::leasedStep);
        assertRefused("a step wrote outside its chunks", () -> run(bare(), () -> leasedStep().processor(item -> {
            if (item == 1) {
                commitApart(() -> jdbc.update(AUDIT));
            }
            return item;
        })));
    }

    private JobOutcome runAfter(JobCall call, String statement) throws Exception {
        return call.execute(period -> {
            jdbc.update(statement);
            launch(period, leasedStep().build());
        });
    }

    @ParameterizedTest
    @CsvSource({"true, 5", "false, 3"})
    void aWriteBeforeTheLaunchStartsOverOnlyAJobThatCanDiscard(boolean canDiscard, int writes) throws Exception {
        JobCall call = canDiscard ? declaring() : bare();
        crashInSecondChunk(call, this::leasedStep);
        runAfter(call, AUDIT);
        assertEquals(List.of(ALL, writes, "[]"), List.of(payroll.paid(JUNE), written.size(), doubts()));
    }

    @Test
    void aDeletionBeforeTheLaunchIsNotContinued() {
        crashInSecondChunk(bare(), this::leasedStep);
        assertRefused("it wrote outside its steps", () -> runAfter(bare(), "DELETE FROM payout"));
    }

    @ParameterizedTest
    @CsvSource({"2, working free, writes without a position", "3, mixed free, marked its output"})
    void aWriterThatCommitsElsewhereIsNotContinued(int chunkSize, String ending, String words) {
        var writer = new LeasedWriter<Integer>(item -> item,
                chunk -> chunk.forEach(item -> commitApart(() -> pay(List.of(item)))));
        crashInSecondChunk(bare(), () -> plainStep().chunk(chunkSize).writer(writer));
        assertEquals(ending, payroll.ending());
        assertRefused(words, () -> run(bare(), this::leasedStep));
    }

    @Test
    void aStepContinuesWithAnotherChunkSizeAndASkippedItem() throws Exception {
        crashInSecondChunk(declaring(), this::leasedStep);
        failingItem = 3;
        run(declaring(), () -> leasedStep().chunk(4).faultTolerant().skip(Payroll.Crash.class).skipLimit(1));
        assertEquals(List.of("1 2 4 5", List.of(4, 5)), List.of(payroll.paid(JUNE), written));
    }

    @Test
    void aProcessorsWriteInALaterReplayedChunkBlocksTheJob() {
        crashInSecondChunk(bare(), this::leasedStep);
        assertRefused("writes outside a LeasedWriter", () -> run(bare(), () -> leasedStep().chunk(1).processor(item -> {
            if (item == 2) {
                jdbc.update(AUDIT);
            }
            return item;
        })));
    }

    @Test
    void aShutdownStopsAStepAtItsNextChunk() throws Exception {
        Step step = plainStep().writer(chunk -> {
            pay(chunk);
            payroll.client.stopJobs(Duration.ZERO);
        }).build();
        assertEquals(JobOutcome.STOPPED, bare().execute(job -> launch(job, step)));
        assertEquals("1 2", payroll.paid(JUNE));
    }

    @Test
    void aStepThatStopsComparingASlowQueryIsShownToTheApprover() throws Exception {
        JobCall call = declaring().watch("SELECT * FROM earning").seal("ABS(amount)", "amount");
        run(call, () -> plainStep().writer(chunk -> {
            pay(chunk);
            if (written.size() > 2) {
                Payroll.noteSlowQuery();
            }
        }));
        assertEquals(1, call.sealedList().orElseThrow().warnings().size());
    }

    @Test
    void aStepThatWritesApartFromItsDeclaredOutputBlocksThePeriod() {
        assertRefused("the declared output may be wrong",
                () -> run(declaring(), () -> plainStep().writer(chunk -> commitApart(() -> jdbc.update(AUDIT)))));
    }

    @Test
    void aStepWithAnotherTransactionManagerFailsForGood() {
        var other = new StarterParts(Payroll.DATABASE);
        var otherJdbc = new JdbcTemplate(other.database);
        assertRefused("Give the step 'pay' the transaction manager", () -> run(bare(),
                () -> plainStep().transactionManager(other.manager).writer(chunk -> otherJdbc.update(AUDIT))));
        assertEquals("mixed failed outside_chunks", payroll.ending());
    }
}
