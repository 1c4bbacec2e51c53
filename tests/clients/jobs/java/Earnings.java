package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Clock;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import leasehold.Every;
import leasehold.Handler;
import leasehold.JobCalendar;
import leasehold.JobCall;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;

/** A job that declares the table earning as its output, in an application whose clock the test sets. */
abstract class Earnings extends Books {
    static final String JUNE = "2024-06";
    static final String JULY = "2024-07";
    static final String OUTPUT = "earning.period";
    static final JobCalendar MONTHS = JobCalendar.of(Every.MONTH, JUNE, "Asia/Seoul");
    static volatile Instant now;
    private static ApplicationContext timed;

    JdbcTemplate jdbc;

    static class TestClock extends Clock {
        @Override
        public Instant instant() {
            return now;
        }

        @Override
        public ZoneId getZone() {
            return ZoneOffset.UTC;
        }

        @Override
        public Clock withZone(ZoneId zone) {
            throw new UnsupportedOperationException();
        }
    }

    static class Monthly {
        @Bean
        Clock clock() {
            return new TestClock();
        }

        @LeasedJob(name = "#{#name}", every = Every.MONTH, first = JUNE, zone = "Asia/Seoul", delay = "1h",
                reads = "contract/*", output = OUTPUT, exempt = "receipt")
        public JobOutcome settle(String name, Handler<JobPeriod, Exception> code) throws Exception {
            code.handle(CurrentJob.get());
            return null;
        }

        @LeasedJob(name = "#{#name}", every = Every.MONTH, first = JUNE, zone = "Asia/Seoul", reads = "contract/*",
                output = OUTPUT, ready = "#{#imported.contains(#period)}",
                watch = {"SELECT amount FROM receipt WHERE period = #{#period}", "SELECT id, rate FROM contract"})
        public JobOutcome settleSales(String name, List<String> imported, Handler<JobPeriod, Exception> code)
                throws Exception {
            code.handle(CurrentJob.get());
            return null;
        }
    }

    static void createTables() {
        OTHER.batchUpdate("CREATE TABLE IF NOT EXISTS earning (period varchar(20), contract_id int, rate int)",
                "CREATE TABLE IF NOT EXISTS receipt (period varchar(20), amount int)",
                "CREATE TABLE IF NOT EXISTS transfer (period varchar(20), contract_id int)",
                "CREATE TABLE IF NOT EXISTS wallet (id int PRIMARY KEY, balance int)");
    }

    /** At noon in Seoul. */
    static void setDay(String day) {
        now = OffsetDateTime.parse(day + "T12:00:00+09:00").toInstant();
    }

    @Override
    ApplicationContext application() {
        setDay("2024-07-01");
        if (timed == null) {
            createTables();
            timed = Distributor.start(new Class<?>[] {Monthly.class}, "spring.batch.jdbc.initialize-schema=always");
        }
        return timed;
    }

    @BeforeEach
    void emptyTables() {
        jdbc = beans.getBean(JdbcTemplate.class);
        OTHER.batchUpdate("DELETE FROM earning", "DELETE FROM receipt", "DELETE FROM transfer", "DELETE FROM wallet",
                "DELETE FROM contract WHERE id > 40", "INSERT INTO wallet SELECT id, 0 FROM contract");
    }

    /** leasectl stuck shows only five entries of a problem. */
    @AfterEach
    void retire() throws Exception {
        for (String job : List.of(name, name + "-2")) {
            new ProcessBuilder(System.getenv("LEASECTL"), "retire", "settlement/" + job, "--actor", "ann", "--reason",
                    "a test").start().waitFor();
        }
    }

    JobCall monthly() {
        return client.job(name, MONTHS).reads("contract/*").output(OUTPUT);
    }

    JobCall june() {
        return client.job(name, JUNE).reads("contract/*").output(OUTPUT);
    }

    /** One chunk, over the contracts that meet the condition. */
    Integer earn(String period, int after, String condition) throws Exception {
        positions.add(after);
        List<Integer> ids = jdbc.queryForList("SELECT id FROM contract WHERE id > ? AND " + condition
                + " ORDER BY id LIMIT " + size, Integer.class, after);
        ids.forEach(id -> earn(period, id));
        hook(after);
        return ids.isEmpty() ? null : ids.get(ids.size() - 1);
    }

    void earn(String period, int contract) {
        jdbc.update("INSERT INTO earning SELECT ?, id, rate FROM contract WHERE id = ?", period, contract);
    }

    void pay(JobPeriod job) {
        job.inChunks(0, after -> earn(job.period(), after, "1 = 1"));
    }

    void payHalf(JobCall call) {
        failAt(20);
        assertThrows(ArithmeticException.class, () -> call.execute(this::pay));
        positions.clear();
    }

    /** For each period its name, rows, contracts and total, as in "2024-06 40 40 2800". */
    static String earned() {
        return OTHER.queryForList("SELECT concat_ws(' ', period, count(*), count(DISTINCT contract_id), sum(rate)) "
                + "FROM earning GROUP BY period ORDER BY period", String.class).stream()
                .collect(Collectors.joining(", "));
    }

    static void assertEarned(int rate, String... periods) {
        assertEquals(List.of(periods).stream().map(period -> period + " 40 40 " + 40 * rate)
                .collect(Collectors.joining(", ")), earned());
    }

    /** What leasectl stuck says about the period has all of the words. */
    void assertListed(String period, String... words) throws Exception {
        String all = stuck();
        assertTrue(all.lines().anyMatch(line -> line.contains("/" + period + "\"")
                && List.of(words).stream().allMatch(line::contains)), all);
    }

    void operateOn(String period, String command, String... more) throws Exception {
        var words = new ArrayList<>(List.of(command, "settlement/" + name + "/" + period, "--actor", "ann", "--reason",
                "a test"));
        words.addAll(List.of(more));
        if (command.equals("dismiss")) {
            words.addAll(List.of("--seen", Books.seen("settlement/" + name + "/" + period)));
        }
        if (!List.of("retry", "dismiss").contains(command)) {
            words.addAll(List.of("--app-database", System.getenv("APP_DATABASE")));
        }
        leasectl(words);
    }
}
