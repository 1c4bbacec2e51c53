package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Payroll.RUN;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a job with a calendar refuses and reports. */
class JobCalendarsTest {
    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    private JobCall job(String today, JobCalendar calendar) {
        payroll.kit.setTime(Instant.parse(today + "T12:00:00Z"));
        return payroll.client.job("pay", calendar).reads();
    }

    private static JobCalendar months(String first, String zone) {
        return JobCalendar.of(Every.MONTH, first, zone);
    }

    private JobCall inJuly() {
        return job("2026-07-01", months(JUNE, "UTC"));
    }

    private static void doNothing(JobPeriod job) {
        job.step("nothing", () -> { });
    }

    /** Calls a calendar of spellings.txt, none of whose periods is ready. */
    private JobOutcome callUnready(String cell) {
        List<String> words = RuleTables.words(cell);
        var calendar = JobCalendar.of(Every.valueOf(words.get(0).toUpperCase(Locale.ROOT)), words.get(1), "UTC");
        return job("2025-02-01", calendar.catchUp(1000)).readyWhen(period -> false).execute(payroll::pay);
    }

    @TestFactory
    Stream<DynamicTest> spellings() {
        payroll.client.job("other", JUNE).reads().execute(JobCalendarsTest::doNothing);
        return RuleTables.each("spellings", 4, row -> {
            payroll.query("DELETE FROM leasehold_job");
            if (!row.get(0).equals("-")) {
                callUnready(row.get(0));
            }
            payroll.query("INSERT INTO leasehold_job (run, part, fence, commits, state) "
                    + "VALUES (?, '', 1, 1, 'finished')", "settlement/pay/" + row.get(1));
            if (row.get(3).equals("refused")) {
                assertFinding("period_respelled", row.get(1), () -> callUnready(row.get(2)));
            } else {
                assertEquals(JobOutcome.NOT_READY, callUnready(row.get(2)));
            }
        });
    }

    @Test
    void onlyANewOrEarlierCalendarIsLimited() {
        inJuly().execute(JobCalendarsTest::doNothing);
        assertEquals(JobOutcome.FINISHED, job("2026-11-01", months(JUNE, "UTC")).execute(JobCalendarsTest::doNothing));
        assertFinding("too_many_periods", "would settle 5 periods",
                () -> job("2026-11-01", months("2026-01", "UTC")).execute(payroll::pay));
    }

    @Test
    void aRecordedNameWithoutDaysAllowsNoCatchUp() {
        payroll.client.job("pay", "June").reads().execute(JobCalendarsTest::doNothing);
        assertFinding("too_many_periods", "the recorded period June are unknown", () -> inJuly().execute(payroll::pay));
    }

    @ParameterizedTest
    @CsvSource({"Asia/Seoul, overlaps 9 hours", "America/Lima, leaves a gap of 5 hours"})
    void aChangedZoneIsRefusedUnlessTheCalendarBeginsAnew(String zone, String words) {
        inJuly().execute(JobCalendarsTest::doNothing);
        assertFinding("zone_changed", words, () -> job("2026-08-01", months(JUNE, zone)).execute(payroll::pay));
        assertEquals(JobOutcome.FINISHED, job("2026-08-01", months("2026-07", zone)).execute(payroll::pay));
        assertContains(words, payroll.traffic.reported("changed"));
    }

    @Test
    void aGapBeforeTheFollowingPeriodIsReported() {
        inJuly().execute(JobCalendarsTest::doNothing);
        job("2026-07-01", months("2026-05", "Asia/Seoul")).execute(JobCalendarsTest::doNothing);
        assertEquals(List.of("it leaves a gap of 9 hours with the period 2026-06"),
                payroll.traffic.reported("changed"));
    }

    @Test
    void aHalfPaidPeriodKeepsItsBounds() {
        payroll.crashAt(0, job("2026-07-01", months(JUNE, "Asia/Seoul")));
        payroll.crashAt(1, inJuly());
        assertFinding("zone_changed", "half paid",
                () -> job("2026-07-01", months(JUNE, "Asia/Seoul")).execute(payroll::pay));
    }

    @Test
    void aHalfPaidPeriodKeepsItsEndWhenTheClocksChange() {
        payroll.crashAt(1, job("2026-04-02", months("2026-03", "UTC")));
        assertFinding("zone_changed", "half paid",
                () -> job("2026-04-02", months("2026-03", "Europe/London")).execute(payroll::pay));
    }

    @Test
    void aNeighborThatMustStartOverHasNoBoundsToKeep() {
        payroll.crashAt(1, inJuly());
        payroll.editRecord("state = 'mixed'");
        assertEquals(JobOutcome.FINISHED, job("2026-08-01", months("2026-07", "Asia/Seoul")).execute(payroll::pay));
        assertEquals(List.of(), payroll.traffic.reported("changed"));
    }

    @Test
    void aFinishThatTheRecordHasMissedHoldsUpNothing() {
        inJuly().execute(payroll::pay);
        payroll.editRecord("state = 'complete'");
        assertEquals(JobOutcome.FINISHED, job("2026-08-01", months(JUNE, "UTC")).execute(payroll::pay));
        assertEquals(3, payroll.traffic.sent("start").size());
    }

    @Test
    void aQueryThatIsAddedAfterTheLastChunkIsNotComparedLater() {
        assertThrows(Payroll.Crash.class, () -> inJuly().execute(job -> {
            doNothing(job);
            throw new Payroll.Crash();
        }));
        assertEquals(List.of(), findLateChanges("2026-07-01"));
        assertEquals("finished", payroll.recorded("state"));
    }

    @Test
    void aDigestOfAnotherServersFormIsReplacedWithoutAnAlarm() {
        findLateChanges("2026-07-01");
        payroll.editRecord("last_position = regexp_replace(last_position, '(watched.:..)(\\w+.:.)', '$1h64:$2h64:')");
        assertEquals(List.of(), findLateChanges("2026-07-02"));
        payroll.query("INSERT INTO statement VALUES (?, 1)", JUNE);
        assertEquals(1, findLateChanges("2026-07-04").size());
    }

    @Test
    void aWatchedQueryGetsAnInstantInTheColumnsZone() {
        String query = "SELECT * FROM earning WHERE CAST(? AS timestamp) = TIMESTAMP '2026-05-31 14:30:00'";
        JobCall call = job("2026-07-01", months(JUNE, "UTC").columnZone("Pacific/Marquesas"))
                .watch(query, period -> List.of(period.start().toInstant()));
        payroll.hooks.put(1, () -> payroll.earn("ann 10"));
        assertThrows(BasisChangedException.class, () -> call.execute(payroll::pay));
    }

    @Test
    void aReleaseInheritsTheDefaultCatchUp() {
        inJuly().output("payout.period").seal("payee", "amount").execute(payroll::pay);
        assertEquals(JobOutcome.FINISHED, payroll.client.job("send").after("pay").release("transfers", any -> true));
    }

    @Test
    void aLeftOverPeriodOfTheCalendarIsRefused() {
        payroll.leftOverPeriods = Set.of("2026-05", "May");
        assertEquals(JobOutcome.FINISHED, inJuly().execute(JobCalendarsTest::doNothing));
        payroll.leftOverPeriods = Set.of(JUNE);
        assertFinding("record_left_over", RUN, () -> inJuly().execute(payroll::pay));
    }

    @Test
    void aHostWhoseClockIsAheadWaits() {
        payroll.traffic.editAnswer = answer -> answer.put("time", "2026-06-30T23:59:49Z");
        assertEquals(JobOutcome.NOT_READY, inJuly().execute(payroll::pay));
        assertContains("due only in 11 seconds", payroll.kit.report(KIND, NAME));
        payroll.traffic.editAnswer = answer -> answer.put("time", "2026-07-01T00:00:01Z");
        assertEquals(JobOutcome.FINISHED, inJuly().execute(payroll::pay));
    }

    @Test
    void aCancelledPeriodHoldsUpTheLaterOnes() {
        payroll.crashAt(1, inJuly());
        payroll.kit.cancel(KIND, NAME);
        assertEquals(JobOutcome.STOPPED, job("2026-08-01", months(JUNE, "UTC")).execute(payroll::pay));
        assertEquals(1, payroll.traffic.sent("start").size());
        assertEquals(1, payroll.log.count("holds up 1 later"));
    }

    @Test
    void theNextPeriodIsAnnouncedOnceADay() {
        inJuly().execute(JobCalendarsTest::doNothing);
        assertEquals("2026-07", payroll.traffic.last("report").path("next").asText());
        assertFalse(payroll.traffic.last("report").has("after"));
        int reports = payroll.traffic.sent("report").size();
        assertEquals(JobOutcome.ALREADY_FINISHED, inJuly().execute(payroll::pay));
        assertEquals(reports, payroll.traffic.sent("report").size());
        job("2026-07-02", months(JUNE, "UTC")).execute(payroll::pay);
        assertEquals(reports + 1, payroll.traffic.sent("report").size());
    }

    private List<String> findLateChanges(String today) {
        job(today, months(JUNE, "UTC"))
                .watch("SELECT * FROM earning")
                .watch("SELECT * FROM statement WHERE period = ?", period -> List.of(period.name()))
                .readyWhen(period -> period.name().equals(JUNE))
                .execute(JobCalendarsTest::doNothing);
        return payroll.traffic.reported("changed");
    }

    @Test
    void aLateRowIsReportedOnceButAChangeOfCurrentRowsIsNot() {
        findLateChanges("2026-07-01");
        payroll.earn("ann 10");
        assertEquals(List.of(), findLateChanges("2026-07-02"));
        payroll.query("INSERT INTO statement VALUES (?, 1)", JUNE);
        List<String> once = List.copyOf(findLateChanges("2026-08-01"));
        assertEquals(List.of("the rows that it read from statement have changed since [late_rows]"),
                once.stream().map(report -> report.replaceFirst(" \\(noticed at .*\\)", "")).toList());
        assertEquals(once, findLateChanges("2026-08-02").stream().distinct().toList());
    }

    @Test
    void theSearchForLateRowsPausesForAtMostADay() {
        findLateChanges("2026-07-01");
        payroll.query("INSERT INTO statement VALUES (?, 1)", JUNE);
        String pause = "{\"compare_at\":" + Instant.parse("2026-07-09T13:00:00Z").getEpochSecond() + "}";
        payroll.query("UPDATE leasehold_job SET last_position = ? WHERE state = 'calendar'", pause);
        assertEquals(0, findLateChanges("2026-07-09").size());
        assertEquals(1, findLateChanges("2026-07-02").size());
    }

    @Test
    void aRedoOfTheEarlierJobIsReported() {
        payroll.client.job("import", JUNE).reads().execute(JobCalendarsTest::doNothing);
        inJuly().after("import").execute(JobCalendarsTest::doNothing);
        payroll.query("UPDATE leasehold_job SET fence = 9 WHERE run = 'settlement/import/2026-06'");
        inJuly().after("import").execute(payroll::pay);
        assertContains("[earlier_redone]", payroll.traffic.reported("changed"));
    }

    @Test
    void aReleaseInheritsTheLatestTermsOfExactlyOneJob() {
        JobCalendar calendar = months(JUNE, "UTC");
        Consumer<JobCall> seal = call -> call.output("payout.period").seal("payee", "amount").execute(payroll::pay);
        Consumer<JobCall> release = call -> call.after("pay").release("transfers", result -> true);
        seal.accept(job("2026-06-02", calendar));
        seal.accept(job("2026-06-02", calendar.catchUp(0)));
        seal.accept(job("2026-06-02", calendar).kind("other"));
        payroll.kit.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        assertFinding("no_calendar", "other and settlement have", () -> release.accept(payroll.client.job("send")));
        assertFinding("too_many_periods", "allows 0", () -> release.accept(payroll.client.job("send").kind(KIND)));
        payroll.client.job("old", calendar).reads().execute(JobCalendarsTest::doNothing);
        assertFinding("no_calendar", "is not recorded", () -> release.accept(payroll.client.job("old").kind(KIND)));
    }
}
