package shop;

import static leasehold.JobOutcome.ALREADY_FINISHED;
import static leasehold.JobOutcome.FINISHED;
import static leasehold.JobOutcome.NOT_READY;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.time.zone.ZoneRules;
import java.time.zone.ZoneRulesProvider;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import leasehold.BasisChangedException;
import leasehold.Every;
import leasehold.Handler;
import leasehold.JobCalendar;
import leasehold.JobCall;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.Run;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/** A job over many periods: which it owes, and what an operator is told. */
class CalendarTest extends Earnings {
    private JobOutcome settle(Handler<JobPeriod, Exception> code) throws Exception {
        return beans.getBean(Monthly.class).settle(name, code);
    }

    private JobOutcome settleSales(String... imported) throws Exception {
        return beans.getBean(Monthly.class).settleSales(name, List.of(imported), this::pay);
    }

    private JobCall follower() {
        return client.job(name + "-2", MONTHS).reads().after(name).output("transfer.period");
    }

    /** Reads the first job's output, and tells the bank before it commits. */
    private void send(JobPeriod job, List<Integer> bank) {
        job.inChunks(0, after -> {
            List<Integer> ids = jdbc.queryForList("SELECT contract_id FROM earning WHERE period = ? "
                    + "AND contract_id > ? ORDER BY contract_id LIMIT 10", Integer.class, job.period(), after);
            hook(after);
            bank.addAll(ids);
            ids.forEach(id -> jdbc.update("INSERT INTO transfer VALUES (?, ?)", job.period(), id));
            return ids.isEmpty() ? null : ids.get(ids.size() - 1);
        });
    }

    @Test
    void itSettlesWhatIsDueOldestFirstAfterAnOutage() throws Exception {
        List<String> seen = new ArrayList<>();
        Handler<JobPeriod, Exception> code = job -> {
            seen.add(job.start().toOffsetDateTime() + " " + job.end().toLocalDate());
            pay(job);
        };
        now = Instant.parse("2024-06-30T15:59:59Z"); // June has ended in Seoul, but its delay has not
        assertEquals(ALREADY_FINISHED, settle(code));
        now = now.plusSeconds(1);
        assertEquals(List.of(FINISHED, ALREADY_FINISHED), List.of(settle(code), settle(code)));
        setDay("2024-11-02"); // more than a first call would catch up
        assertEquals(FINISHED, settle(code));
        assertEquals(List.of("2024-06-01T00:00+09:00 2024-07-01", "2024-07-01T00:00+09:00 2024-08-01"),
                seen.subList(0, 2));
        assertEarned(70, JUNE, JULY, "2024-08", "2024-09", "2024-10");
    }

    @Test
    void aHalfPaidPeriodHoldsUpTheNext() throws Exception {
        payHalf(monthly());
        setDay("2024-08-01");
        payHalf(monthly());
        assertEquals("2024-06 20 20 1400", earned());
        assertListed(JUNE, "currency", "next call");
        assertListed(JULY, "waits for", JUNE);
        assertEquals(FINISHED, monthly().execute(this::pay));
        assertEquals(20, positions.get(0));
        assertEarned(70, JUNE, JULY);
    }

    @Test
    void aPeriodThatOtherCodeHasPaidIsRefusedUntilItIsClosed() throws Exception {
        client.job(name + "-2", JUNE).reads("contract/*").execute(this::pay); // also the case of a renamed job
        setDay("2024-08-01");
        assertSays("earning.period has 40 rows", assertThrows(LeaseException.class, () -> settle(this::pay)));
        assertEarned(70, JUNE);
        assertListed(JUNE, "blocked", "--paid-elsewhere");
        operateOn(JUNE, "close", "--paid-elsewhere");
        assertEquals(FINISHED, settle(this::pay));
        assertEarned(70, JUNE, JULY);
        assertEquals("closed", OTHER.queryForObject("SELECT state FROM leasehold_job WHERE run = ?", String.class,
                "settlement/" + name + "/" + JUNE));
    }

    @Test
    void anExistingJobTakesOnACalendarWithoutPayingAgain() {
        client.job(name, JUNE).reads("contract/*").execute(this::pay);
        payHalf(client.job(name, JULY).reads("contract/*"));
        setDay("2024-09-01");
        assertEquals(FINISHED, monthly().execute(this::pay));
        assertEquals(List.of(20, 30, 40, 0, 10, 20, 30, 40), positions);
        assertEarned(70, JUNE, JULY, "2024-08");
    }

    @Test
    void aPeriodThatWasSpelledOtherwiseIsNotPaidAgain() throws Exception {
        client.job(name, "2024-6").reads("contract/*").execute(this::pay);
        setDay("2024-08-01");
        assertSays("2024-6", assertThrows(LeaseException.class, () -> monthly().execute(this::pay)));
        assertListed(JUNE, "blocked", "set it after that period");
        client.job(name, JobCalendar.of(Every.MONTH, JULY, "Asia/Seoul")).reads("contract/*").execute(this::pay);
        assertEarned(70, JULY, "2024-6");
    }

    @Test
    void itSaysWhoLacksItsZone() throws Exception {
        ZoneRules rules = ZoneId.of("America/New_York").getRules();
        ZoneRulesProvider.registerProvider(new ZoneRulesProvider() {
            @Override
            protected Set<String> provideZoneIds() {
                return Set.of("US/Legacy");
            }

            @Override
            protected ZoneRules provideRules(String zone, boolean forCaching) {
                return rules;
            }

            @Override
            protected NavigableMap<String, ZoneRules> provideVersions(String zone) {
                return new TreeMap<>(Map.of("1", rules));
            }
        });
        setDay("2024-07-02");
        JobCall job = client.job(name, JobCalendar.of(Every.MONTH, JUNE, "US/Legacy")).reads("contract/*");
        assertSays("the coordinator's PostgreSQL lacks the time zone US/Legacy",
                assertThrows(LeaseException.class, () -> job.execute(this::pay)));
        assertEarned(70);
    }

    @Test
    void aMistypedFirstPeriodPaysNothing() throws Exception {
        setDay("2024-10-01");
        assertSays("set catchUp to 4", assertThrows(LeaseException.class, () -> monthly().execute(this::pay)));
        assertListed(JUNE, "blocked", "catchUp");
        assertEarned(70);
        assertEquals(FINISHED, client.job(name, MONTHS.catchUp(4)).reads("contract/*").execute(this::pay));
        assertEarned(70, JUNE, JULY, "2024-08", "2024-09");
    }

    @Test
    void theTimerRedoesAnOlderPeriod() throws Exception {
        setDay("2024-08-01");
        settle(this::pay);
        setRate(60);
        operateOn(JUNE, "start-over", "--discard");
        assertListed(JUNE);
        assertEquals(FINISHED, settle(this::pay));
        assertEquals("2024-06 40 40 2400, 2024-07 40 40 2800", earned());
    }

    @Test
    void aPeriodThatARestoreHasLostIsListedAndPaidAgain() throws Exception {
        setDay("2024-09-01");
        settle(this::pay);
        OTHER.update("DELETE FROM earning WHERE period > ?", JUNE);
        for (String period : List.of(JULY, "2024-08")) {
            OTHER.update("DELETE FROM leasehold_job WHERE run = ?", "settlement/" + name + "/" + period);
        }
        for (String period : List.of(JULY, "2024-08")) {
            assertSays("restored", assertThrows(LeaseException.class, () -> settle(this::pay)));
            assertListed(period, "start-over");
            operateOn(period, "start-over", "--discard");
        }
        assertEquals(FINISHED, settle(this::pay));
        assertEarned(70, JUNE, JULY, "2024-08");
    }

    @Test
    void aRestoreThatAlsoLosesTheImportDoesNotWaitInSilence() throws Exception {
        settleSales(JUNE);
        OTHER.update("DELETE FROM leasehold_job WHERE run = ?", "settlement/" + name + "/" + JUNE);
        assertSays("restored", assertThrows(LeaseException.class, this::settleSales));
        assertListed(JUNE, "start-over");
    }

    @Test
    void aPeriodThatIsNotReadyFreezesNothingAndStaysOwed() throws Exception {
        try (Run other = client.run("settlement", "other-" + name.substring(4)).resources("contract/3").start()) {
            assertEquals(NOT_READY, settleSales()); // a start would have been refused
            other.finish();
        }
        setDay("2024-08-01");
        assertEquals(NOT_READY, settleSales(JULY));
        assertListed(JUNE, "readiness");
        assertEquals(FINISHED, settleSales(JUNE, JULY));
        assertEarned(70, JUNE, JULY);
    }

    @Test
    void aPeriodThatEndsEmptyIsTriedAgainUnlessThatIsAllowed() throws Exception {
        Handler<JobPeriod, Exception> code = job -> job.inChunks(0, after -> earn(job.period(), after,
                "EXISTS (SELECT 1 FROM receipt WHERE period = '" + job.period() + "')"));
        assertEquals(List.of(NOT_READY, NOT_READY), List.of(settle(code), settle(code)));
        assertListed(JUNE, "without a row in earning.period");
        OTHER.update("INSERT INTO receipt VALUES (?, 1)", JUNE);
        assertEquals(FINISHED, settle(code));
        setDay("2024-08-01");
        assertEquals(FINISHED, monthly().allowEmpty().execute(code));
        assertEarned(70, JUNE);
    }

    @Test
    void aLateSaleIsListedUntilItIsDismissedAndANewRateIsNot() throws Exception {
        settleSales(JUNE);
        setRate(60);
        assertEquals(ALREADY_FINISHED, settleSales(JUNE));
        assertFalse(stuck().contains("late_change"), stuck());
        OTHER.update("INSERT INTO receipt VALUES (?, 1)", JUNE);
        setDay("2024-07-10");
        assertEquals(ALREADY_FINISHED, settleSales(JUNE));
        assertListed(JUNE, "late_change", "receipt");
        operateOn(JUNE, "dismiss");
        setDay("2024-07-20");
        settleSales(JUNE);
        assertFalse(stuck().contains("late_change"), stuck());
        assertEarned(70, JUNE);
    }

    @Test
    void aFollowerWaitsWhileAnotherHostWritesItsInput() {
        List<Integer> bank = new ArrayList<>();
        hooks.put(20, () -> assertEquals(NOT_READY,
                CompletableFuture.supplyAsync(() -> follower().execute(job -> send(job, bank))).get()));
        assertEquals(FINISHED, monthly().execute(this::pay));
        assertEquals(List.of(), bank);
        assertEquals(FINISHED, follower().execute(job -> send(job, bank)));
        assertEquals(40, bank.size());
    }

    @Test
    void aBankErrorAndANewContractSendNothingTwice() {
        List<Integer> bank = new ArrayList<>();
        monthly().execute(this::pay);
        failAt(20);
        assertThrows(ArithmeticException.class, () -> follower().execute(job -> send(job, bank)));
        OTHER.update("INSERT INTO contract (id, rate) VALUES (41, 70)");
        assertEquals(ALREADY_FINISHED, monthly().execute(this::pay));
        assertEquals(FINISHED, follower().execute(job -> send(job, bank)));
        assertEquals(Stream.iterate(1, id -> id + 1).limit(40).toList(), bank);
    }

    @Test
    void aFollowerNeverStartsOverByItself() throws Exception {
        List<Integer> bank = new ArrayList<>();
        monthly().execute(this::pay);
        failAt(20);
        assertThrows(ArithmeticException.class, () -> follower().execute(job -> send(job, bank)));
        assertSays(name + "-2", assertThrows(AssertionError.class, () -> operateOn(JUNE, "start-over", "--discard")));
        operateOn(JUNE, "start-over", "--discard", "--despite", name + "-2");
        assertEquals(NOT_READY, follower().execute(job -> send(job, bank)));
        assertEquals(FINISHED, monthly().execute(this::pay));
        assertSays("the period of the job",
                assertThrows(BasisChangedException.class, () -> follower().execute(job -> send(job, bank))));
        assertEquals(List.of(20, 20), List.of(bank.size(), OTHER.queryForList("SELECT 1 FROM transfer").size()));
    }

    @Test
    void aCallWithNothingOwedCostsTheSameAfterTenYearsOfDays() {
        List<Object> statements = new ArrayList<>();
        var counting = new DelegatingDataSource(OTHER.getDataSource()) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection target = super.getConnection();
                return (Connection) Proxy.newProxyInstance(getClass().getClassLoader(),
                        new Class<?>[] {Connection.class}, (self, method, arguments) -> {
                            if (method.getName().endsWith("Statement")) {
                                statements.add(arguments == null ? method : arguments[0]);
                            }
                            return method.invoke(target, arguments);
                        });
            }
        };
        june().execute(this::pay); // makes leasehold_job
        List<Integer> costs = new ArrayList<>();
        try (Leasehold own = Leasehold.builder().database(counting).clock(new TestClock()).build()) {
            for (int days : new int[] {10, 3653}) {
                LocalDate first = LocalDate.parse("2024-07-01").minusDays(days);
                String job = days == 10 ? name + "-1" : name + "-2";
                OTHER.update("INSERT INTO leasehold_job (run, part, fence, commits, state) VALUES " + String.join(", ",
                        first.datesUntil(first.plusDays(days))
                                .map(day -> "('settlement/" + job + "/" + day + "', '', 1, 1, 'finished')").toList()));
                JobCall call = own.job(job, JobCalendar.of(Every.DAY, first.toString(), "Asia/Seoul"))
                        .reads("contract/*").output(OUTPUT);
                call.execute(this::pay);
                call.execute(this::pay); // notes that a long calendar owes nothing
                statements.clear();
                assertEquals(ALREADY_FINISHED, call.execute(this::pay));
                costs.add(statements.stream().filter(sql -> !sql.toString().startsWith("UPDATE")).toList().size());
            }
        }
        // A slow comparison also writes the job's row, and reads it again.
        assertTrue(costs.stream().allMatch(cost -> cost >= 3 && cost <= 5), costs + " " + statements);
    }
}
