package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.RUN;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertRefused;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.sql.Timestamp;
import java.time.Instant;
import java.util.GregorianCalendar;
import java.util.Objects;
import java.util.TimeZone;
import leasehold.spring.StarterParts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/** What a job makes of the statements that Spring lets it see, and of the tables that its parts have recorded. */
class JobStatementsTest {
    private static final String AUDIT = "INSERT INTO statement VALUES ('audit', 1)";

    private final StarterParts spring = new StarterParts(Payroll.DATABASE);
    private final JdbcTemplate jdbc = new JdbcTemplate(spring.database);
    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    private JobCall bare() {
        return payroll.client.job("pay", JUNE).reads().application(spring.application);
    }

    private void commitApart(int times, String sql) {
        var separate = new TransactionTemplate(spring.manager);
        separate.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
        for (int time = 0; time < times; time++) {
            separate.executeWithoutResult(status -> jdbc.execute(sql));
        }
    }

    /** H2 does not show which tables a chunk uses, so this leaves the note that a real server would. */
    private void crashAfterUsing(JobCall call, String read, String written) {
        payroll.crashAt(1, call);
        String note = "{\"reads\":[\"%s\"],\"writes\":[\"payout\",\"%s\"]}".formatted(read, written);
        payroll.query("UPDATE leasehold_job SET basis = ? WHERE part = 'main' AND run = ?", note, RUN);
    }

    private String doubts() {
        return bare().result().orElseThrow().doubts().toString();
    }

    @Test
    void codeThatWritesWithoutAChunkFailsForGood() {
        assertEquals(JobOutcome.NOT_READY, bare().execute(job -> commitApart(1, "SELECT 1")));
        assertRefused("Write the output in inChunks", () -> bare().execute(job -> jdbc.update(AUDIT)));
        assertEquals(1, payroll.log.count("wrote outside its chunks"));
        assertEquals("mixed failed outside_chunks", payroll.ending());
    }

    @ParameterizedTest
    @CsvSource({"1, working free, Crash", "2, mixed failed outside_chunks, writes but no chunk"})
    void codeThatFailsBeforeItsChunksMayHaveWrittenOneAuditRow(int commits, String ending, String words) {
        assertThrows(Payroll.Crash.class, () -> bare().execute(job -> {
            commitApart(commits, AUDIT);
            throw new Payroll.Crash();
        }));
        assertEquals(ending, payroll.ending());
        assertContains(words, payroll.traffic.last("fail"));
    }

    @ParameterizedTest
    @CsvSource({"0, 1, working", "1, 0, working", "2, 0, torn working", "1, 1, loose", "1, 2, loose"})
    void aChunkThatWritesOnlyInOtherTransactionsIsRecorded(int commits, int crashAt, String states) {
        assertThrows(Payroll.Crash.class, () -> bare().execute(job -> job.inChunks(0, position -> {
            commitApart(position == 0 ? commits : 0, AUDIT);
            if (position == crashAt) {
                throw new Payroll.Crash();
            }
            return position + 1;
        })));
        assertEquals(RuleTables.words(states),
                payroll.query("SELECT state FROM leasehold_job WHERE part <> '' ORDER BY state"));
    }

    @Test
    void aDiscardThatCommitsElsewhereAndFailsLeavesThePeriodMarked() {
        payroll.crashAt(1, bare());
        assertThrows(Payroll.Crash.class, () -> bare().version(1).execute(job -> job.onStartOver(() -> {
            commitApart(1, "DELETE FROM payout");
            throw new Payroll.Crash();
        })));
        assertEquals("mixed free", payroll.ending());
    }

    @ParameterizedTest
    @CsvSource({"advance, unprotected_read, true", "fee, unprotected_read, true", "earning, , false",
        "country, , false", "payout, , false", "statement, , false"})
    void aTableThatIsReadMustBeProtected(String table, String code, boolean isDoubt) {
        payroll.client.job("import", JUNE).reads().output("statement.period").allowEmpty()
                .execute(job -> job.step("load", () -> { }));
        JobCall call = bare().watch("SELECT fee FROM earning").exempt("Country").after("import");
        crashAfterUsing(call, table, "payout");
        call.execute(payroll::pay);
        assertContains("[" + Objects.toString(code, "") + "]", payroll.traffic.reported("unprotected"));
        assertContains(isDoubt ? code : "[]", doubts());
    }

    @Test
    void aTableThatOnlyAStatementNamesMustBeProtected() {
        payroll.isServer = true;
        bare().execute(job -> job.step("pay", () -> jdbc.queryForList("SELECT * FROM advance, (VALUES 1) constant")));
        assertContains("its chunks read advance, which is neither guarded nor watched", doubts());
    }

    /** H2 has no catalog of guards. */
    @Test
    void aCheckOfTheTablesThatFailsIsADoubt() {
        crashAfterUsing(payroll.job(), "advance", "payout");
        payroll.job().execute(payroll::pay);
        assertContains("[protection_unchecked]", doubts());
    }

    @Test
    void anUpdateInAnotherTransactionIsNoDoubtIfTheChunksWritesAreUnknown() {
        payroll.hooks.put(1, () -> commitApart(1, "UPDATE advance SET amount = 0"));
        bare().execute(payroll::pay);
        assertEquals("[]", doubts());
    }

    @Test
    void aStartOverGoesOnIfTheServerHidesWhatTheDiscardWrites() {
        crashAfterUsing(payroll.job(), "payout", "advance");
        payroll.assertFinishes(payroll.job().version(1), "1 2 3");
    }

    @Test
    void aTransactionThatTheCodeHasMarkedForRollbackKeepsThePeriodOpen() {
        assertRefused("its transaction rolled back", () -> bare().execute(job -> {
            payroll.pay(job);
            new TransactionTemplate(spring.manager).executeWithoutResult(status -> {
                jdbc.update(AUDIT);
                status.setRollbackOnly();
            });
        }));
        assertEquals("working free", payroll.ending());
    }

    @Test
    void outputThatIsWrittenApartAndDeclaredWronglyBlocksThePeriod() {
        assertRefused("the declared output may be wrong", () -> bare().output("payout.period").execute(
                job -> job.inChunks(0, position -> {
                    commitApart(1 - position, AUDIT);
                    return position == 0 ? 1 : null;
                })));
    }

    @Test
    void anInstantThatIsBoundWithACalendarIsNoDoubt() {
        TimeZone hostZone = TimeZone.getDefault();
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        try {
            payroll.kit.setTime(Instant.parse("2026-07-02T00:00:00Z"));
            var calendar = JobCalendar.of(Every.MONTH, JUNE, "UTC").columnZone("UTC");
            var converter = new GregorianCalendar(TimeZone.getTimeZone("Asia/Seoul"));
            payroll.client.job("pay", calendar).reads().application(spring.application).execute(job -> {
                var bound = Timestamp.from(job.start().toInstant());
                job.step("read", () -> jdbc.query("SELECT 1 FROM earning WHERE CURRENT_TIMESTAMP >= ?",
                        statement -> statement.setTimestamp(1, bound, converter), row -> { }));
            });
        } finally {
            TimeZone.setDefault(hostZone);
        }
        assertEquals("[]", doubts());
    }

    @ParameterizedTest
    @CsvSource({"payout, [updated_apart]", "advance, []"})
    void anUpdateInAnotherTransactionIsADoubtUnlessTheChunksWriteThatTable(String written, String doubt) {
        crashAfterUsing(bare(), "payout", written);
        payroll.hooks.put(1, () -> commitApart(1, "UPDATE advance SET amount = 0"));
        bare().execute(payroll::pay);
        assertContains(doubt, doubts());
    }

    @ParameterizedTest
    @CsvSource({"payout, [input_changed]", "statement, []"})
    void inputThatChangesHalfwayIsADoubtUnlessTheJobWritesIt(String written, String doubt) {
        payroll.client.job("import", JUNE).reads().output("statement.period").allowEmpty()
                .execute(job -> job.step("load", () -> { }));
        crashAfterUsing(bare().after("import"), "payout", written);
        payroll.query("INSERT INTO statement VALUES (?, 1)", JUNE);
        bare().after("import").execute(payroll::pay);
        assertContains(doubt, doubts());
    }

    @ParameterizedTest
    @CsvSource({"earning, true", "advance, false"})
    void aJobThatWritesAWatchedTableIsToldSo(String written, boolean hasHint) {
        JobCall call = bare().watch("SELECT * FROM earning");
        crashAfterUsing(call, "earning", written);
        payroll.hooks.put(1, () -> payroll.earn("ann 10"));
        String message = assertThrows(BasisChangedException.class, () -> call.execute(payroll::pay)).getMessage();
        assertEquals(hasHint, message.contains("The job writes"), message);
    }

    /** No host has the zone in which the statement converts the time, because no region has that offset. */
    @ParameterizedTest
    @CsvSource({">=, 0, GMT+01:23, [zone_mismatch]", "=, 0, GMT+01:23, []", ">=, 1, GMT+01:23, []", ">=, 0, , []"})
    void aBoundThatIsConvertedOnItsWayIsADoubt(String operator, int laterDays, String zone, String doubt) {
        payroll.kit.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        var calendar = JobCalendar.of(Every.MONTH, JUNE, "UTC").columnZone("Pacific/Marquesas");
        payroll.client.job("pay", calendar).reads().application(spring.application).execute(job -> {
            var bound = Timestamp.valueOf(job.start().toLocalDateTime().plusDays(laterDays));
            var converter = zone == null ? null : new GregorianCalendar(TimeZone.getTimeZone(zone));
            job.step("read", () -> jdbc.query("SELECT 1 FROM earning WHERE LOCALTIMESTAMP " + operator + " ?",
                    statement -> statement.setTimestamp(1, bound, converter), row -> { }));
        });
        assertContains(doubt, doubts());
    }
}
