package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.time.YearMonth;
import java.time.ZoneOffset;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import leasehold.internal.job.Application;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** What holds a release, and what a redo pays. test_releases.py has the same for Python. */
class ReleasesTest {
    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    private void assertHeld(String words, Predicate<PeriodResult> approved) {
        String outcome = payroll.release(approved);
        assertTrue(outcome.contains(words), outcome);
        assertEquals("", payroll.send());
    }

    private void assertSends(String payments) {
        assertEquals(List.of("FINISHED", payments), List.of(payroll.release(), payroll.send()));
    }

    @Test
    void aSealThatIsNotApprovedIsNotReleased() {
        String seal = payroll.seal("ann 1", "amount");
        assertHeld("NOT_READY", result -> !result.seal().equals(seal));
        assertSends("ann=1");
    }

    @Test
    void theKitReleasesWithoutCreatingTables() {
        Leasehold client = payroll.kit.newClient(Leasehold.builder().database(Payroll.DATABASE));
        client.job("pay", JUNE).reads().output("payout.period").seal("payee", "amount").execute(payroll::pay);
        assertEquals(JobOutcome.FINISHED, client.job("send", JUNE).after("pay").release("transfers", result -> true));
        assertEquals("ready", payroll.kit.state("transfers", Payroll.RUN + "/ann"));
    }

    @Test
    void aLoginThatMayNotCreateTablesGetsAllStatementsAtOnce() {
        payroll.seal("ann 1", "amount");
        payroll.query("CREATE USER IF NOT EXISTS clerk PASSWORD ''");
        payroll.query("GRANT SELECT, INSERT, UPDATE, DELETE ON leasehold_job, payout TO clerk");
        var restricted = new DriverManagerDataSource(Payroll.DATABASE.getJdbcUrl(), "clerk", "");
        JobCall call = payroll.client.job("send", JUNE).after("pay").database(restricted);
        var refusal = assertThrows(LeaseException.class, () -> call.release("transfers", result -> true));
        for (String table : List.of("due", "transfer", "return")) {
            assertContains("CREATE TABLE IF NOT EXISTS leasehold_" + table, refusal);
        }
        assertContains("Not enough rights", refusal);
        payroll.release();
        assertRefused("Not enough rights", () -> payroll.job().database(restricted).sealedList());
    }

    @Test
    void aListThatCannotSeeWhatWasPaidWarns() {
        payroll.seal("ann 1", "amount");
        payroll.release();
        payroll.query("DROP TABLE leasehold_transfer");
        assertNull(payroll.job().sealedList().orElseThrow().preview());
        assertEquals(1, payroll.log.count("cannot see what it has paid"));
    }

    @Test
    void aReleaseTakesTheCalendarThatTheApplicationDeclares() {
        payroll.seal("ann 1", "amount");
        payroll.kit.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        payroll.client.job("send").after("pay").application(new Application() {
            @Override
            public Job findJob(String kind, String name) {
                return new Job(KIND, null, this, JobCalendar.of(Every.MONTH, JUNE, "UTC").terms(null), null);
            }
        }).release("transfers", result -> true);
        assertEquals("ann=1", payroll.send());
    }

    @Test
    void aDoubtAboutARedoNamesTheLargestPayments() {
        payroll.seal("ann 6", "amount");
        assertSends("ann=6");
        payroll.startOver();
        payroll.seal("bo 1; cy 2; di 3", "amount");
        assertContains("send 3.00 to 'di', 2.00 to 'cy' and 1 more,", payroll.job().result());
        assertEquals(List.of(), payroll.traffic.reported("changed"));
    }

    @Test
    void aRedoWithAnUnusablePayeeIsRefusedInsteadOfDoubted() {
        payroll.seal("ann 6", "amount");
        assertSends("ann=6");
        payroll.startOver();
        payroll.seal("·ann 6", "amount");
        assertContains("unusable payee", payroll.release());
    }

    @Test
    void aPeriodThatEarlierCodeHasBegunWithoutAPlanIsNotReleased() {
        payroll.seal("ann 1; bo 2", "amount");
        payroll.crashAt(1, payroll.client.job("send", JUNE).reads());
        payroll.query("UPDATE leasehold_job SET last_position = NULL WHERE run LIKE '%/send/%' AND part = ''");
        assertFinding("sent_by_earlier_code", "has begun to send it", payroll::release);
    }

    @Test
    void aReleaseTakesItsJobsCalendarAndKindAndLeavesNoPeriodOutUnasked() {
        YearMonth last = YearMonth.now(ZoneOffset.UTC).minusMonths(2);
        Supplier<JobCall> release = () -> payroll.client.job("send").after("pay");
        assertTrue(assertThrows(LeaseException.class, () -> release.get().release("transfers", result -> true))
                .getMessage().contains("no calendar of a sealed job with that name"));
        var calendar = JobCalendar.of(Every.MONTH, last.minusMonths(3).toString(), "UTC").catchUp(9)
                .delay(Duration.ofDays(62));
        payroll.client.job("pay", calendar).kind("share-ratio").reads("contract/*").output("payout.period")
                .seal("payee", "amount").execute(payroll::pay);
        List<String> sealed = payroll.query("SELECT DISTINCT period FROM payout ORDER BY 1");
        release.get().first(sealed.get(1)).release("transfers", result -> true);
        assertTrue(assertThrows(LeaseException.class, () -> release.get().release("transfers", result -> true))
                .getMessage().contains(sealed.get(0) + " to send them, or " + sealed.get(1) + " if they were paid"));
        assertEquals(sealed.stream().skip(1).map(period -> "share-ratio/pay/" + period).toList(),
                payroll.query("SELECT DISTINCT run FROM leasehold_due ORDER BY 1"));
        assertEquals(JobOutcome.FINISHED, release.get().first(sealed.get(0)).release("transfers", result -> true));
        assertEquals(JobOutcome.ALREADY_FINISHED, release.get().release("transfers", result -> true));
    }

    @ParameterizedTest
    @ValueSource(strings = {"UPDATE payout SET amount = 7000 WHERE payee = 'ann'", "UPDATE payout SET currency = 'USD'",
        "DELETE FROM payout WHERE payee = 'bo'",
        "INSERT INTO payout (period, payee, amount) VALUES ('2026-06', 'eve', 1)"})
    void rowsThatDifferFromTheirSealAreNotReleased(String edit) {
        payroll.seal("ann 1; bo 2", "amount", "currency");
        payroll.query(edit);
        assertHeld("have changed since they were sealed", result -> true);
    }

    @Test
    void rowsThatChangeAfterTheReleaseChangeNoTransfer() {
        payroll.seal("ann 1", "amount");
        payroll.release();
        payroll.query("UPDATE payout SET amount = 7000");
        assertEquals("ann=1", payroll.send());
    }

    @Test
    void aDoubtHoldsTheReleaseUntilItIsDismissed() {
        String insert = "INSERT INTO statement VALUES ('2026-06', 1), ('2026-06', 2)";
        payroll.client.job("import", JUNE).reads().output("statement.period")
                .execute(job -> job.step("state", () -> job.connection().createStatement().execute(insert)));
        payroll.query("DELETE FROM statement WHERE amount = 2");
        payroll.job().after("import").seal("payee", "amount").execute(payroll::pay);
        assertHeld("NOT_READY", result -> true);
        payroll.kit.dismissDoubts(KIND, "pay/" + JUNE);
        assertSends("ann=1 bo=2 cy=3");
    }

    @Test
    void aPeriodWithoutASealIsNotReleased() {
        payroll.job().execute(payroll::pay);
        assertHeld("finished without a seal", result -> false);
    }

    @Test
    void aFaultAtTheFinishNeedsARedoAndNoApproval() {
        payroll.seal("ann 10; ann -", "SUM(amount)");
        assertTrue(payroll.job().result().orElseThrow().doubts().get(0).contains("no amount in a row"));
        assertEquals(1, payroll.log.count("cannot be released"));
        payroll.query("DELETE FROM payout WHERE amount IS NULL");
        assertHeld("no amount in a row", result -> false);
        payroll.startOver();
        payroll.seal("ann 10; ann 5", "SUM(amount)");
        assertHeld("NOT_READY", result -> false);
        assertSends("ann=15");
    }

    @Test
    void aRowWithoutAnAmountIsFoundAgainAtTheRelease() {
        payroll.seal("ann 10; ann 10", "SUM(amount)");
        payroll.query("INSERT INTO payout (period, payee) VALUES (?, 'ann')", JUNE);
        assertHeld("no amount in a row", result -> true);
    }

    /** The plan and the copy are as release 0.6.0 left them. compat/test_released_money.py has that release itself. */
    @Test
    void anUncheckedSealIsCheckedAlthoughItsCopyExists() {
        payroll.release();
        String seal = payroll.seal("ann 130000; ann 100 currency=USD", "SUM(amount)", "currency");
        payroll.editRecord("last_position = replace(replace(last_position, 'seal_checked', 'a'), 'unsendable', 'b')");
        payroll.query("INSERT INTO leasehold_due VALUES (?, ?, 'ann', '130100.00')", Payroll.RUN, seal);
        assertHeld("adds up the currencies", result -> true);
    }

    /** The period gets a new fence, as from a redo, once the release has made its copy. */
    @Test
    void aRedoDuringTheReleaseIsNotSentUnderTheOldApproval() {
        payroll.seal("ann 1", "amount");
        payroll.afterChunk = () -> payroll.editRecord("fence = 100");
        assertThrows(NotCommittedException.class, payroll::release);
        assertEquals("", payroll.send());
    }

    @Test
    void aPeriodThatEarlierCodeHasBegunToSendIsNotReleased() {
        payroll.seal("ann 1; bo 2", "amount");
        payroll.crashAt(1, payroll.client.job("send", JUNE).reads().after("pay"));
        String refusal = assertThrows(LeaseException.class, payroll::release).getMessage();
        assertTrue(refusal.contains("earlier code of this job has begun to send it"), refusal);
        assertEquals("", payroll.send());
    }

    @Test
    void aRedoNeedsANewApprovalAndPaysNobodyAgain() {
        String first = payroll.seal("same 1; more 2; gone 3; late 4", "amount");
        assertEquals("FINISHED", payroll.release());
        assertEquals("gone=3 more=2 same=1", payroll.send(new Sender(transfer -> {
            if (transfer.payee().equals("late")) {
                throw new BankUnavailableException("down");
            }
            return payroll.accept(transfer);
        })));
        payroll.startOver();
        payroll.seal("same 1; more 20; late 40; new 5", "amount");
        payroll.kit.dismissDoubts(Payroll.KIND, "pay/" + Payroll.JUNE);
        assertEquals("NOT_READY", payroll.release(result -> result.seal().equals(first)));
        assertSends("gone=3 late=40 more=2 new=5 same=1");
        assertEquals(List.of("finished", "finished", "finished"), Stream.of("more", "gone", "same")
                .map(payee -> payroll.kit.state("transfers", Payroll.RUN + "/" + payee)).toList());
        assertTrue(payroll.kit.report(Payroll.KIND, Payroll.NAME).contains("for 2 of its payees"));
    }

    /** tests/clients/jobs/test_job_digests.py shows when a job records that code. */
    @Test
    void theListWarnsOfUncomparedCommitsButTheReleaseGoesOn() {
        payroll.seal("ann 1", "amount");
        assertEquals(List.of(), payroll.job().sealedList().orElseThrow().warnings());
        payroll.editRecord("last_position = replace(last_position, 'no_check', 'uncompared_commits')");
        String warning = payroll.job().sealedList().orElseThrow().warnings().get(0);
        assertTrue(warning.startsWith("settlement/pay has no guard"), warning);
        assertEquals("FINISHED", payroll.release());
    }
}
