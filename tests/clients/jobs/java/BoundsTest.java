package shop;

import static leasehold.JobOutcome.ALREADY_FINISHED;
import static leasehold.JobOutcome.FINISHED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.persistence.EntityManager;
import jakarta.persistence.PersistenceContext;
import java.time.Clock;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.TimeZone;
import java.util.UUID;
import java.util.function.Function;
import java.util.stream.IntStream;
import leasehold.Every;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfEnvironmentVariable;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;

/** A watch with the period's bounds. There is a sale in each hour, and its id counts them from the period's start. */
class BoundsTest {
    private static final ZonedDateTime START = ZonedDateTime.parse("2024-06-01T00:00+09:00[Asia/Seoul]");
    private static final int HOURS = 30 * 24;
    private static final boolean IS_POSTGRESQL = System.getenv("DATABASE").contains("postgresql");
    private static final JdbcTemplate OTHER = Books.OTHER;

    private String name;

    @EnableAutoConfiguration
    static class Billing {
        @Autowired JdbcTemplate jdbc;
        @PersistenceContext EntityManager entities;
        @Value("${jpa:false}") boolean usesJpa;

        @Bean
        static Clock clock() {
            return new Earnings.TestClock();
        }

        @LeasedJob(name = "#{#name}", every = Every.MONTH, first = "2024-06", zone = "Asia/Seoul",
                columnZone = "${written-in:}", reads = {}, output = "bill.period",
                watch = "SELECT id, amount FROM hourly WHERE at >= #{#start} AND at < #{#end}")
        public JobOutcome settle(String name, Function<ZonedDateTime, Object> spell) {
            JobPeriod job = CurrentJob.get();
            String pay = "INSERT INTO bill SELECT ?, id, amount FROM hourly WHERE at >= ? AND at < ?";
            job.step("pay", () -> {
                if (!usesJpa) {
                    jdbc.update(pay, job.period(), spell.apply(job.start()), spell.apply(job.end()));
                    return;
                }
                entities.createNativeQuery(pay).setParameter(1, job.period()).setParameter(2, spell.apply(job.start()))
                        .setParameter(3, spell.apply(job.end())).executeUpdate();
                // A bound that is only a label, as in a row of the output, selects no hours.
                entities.createNativeQuery("SELECT id FROM hourly WHERE at = ? AND id <> id")
                        .setParameter(1, job.start().toLocalDateTime()).getResultList();
            });
            return null;
        }
    }

    /** Drivers read the host's zone when they connect. */
    private ConfigurableApplicationContext start(String hostZone, String columnZone, String... settings) {
        TimeZone.setDefault(TimeZone.getTimeZone(hostZone));
        Earnings.now = OffsetDateTime.parse("2024-07-02T00:00:00Z").toInstant();
        name = "bounds-" + UUID.randomUUID().toString().substring(0, 8);
        return new SpringApplicationBuilder(Billing.class).web(WebApplicationType.NONE).properties(settings).run(
                "--logging.level.root=WARN", "--spring.batch.job.enabled=false", "--written-in=" + columnZone,
                "--spring.datasource.url=" + System.getenv("DATABASE") + "${url-options:}");
    }

    private static void fill(String type, Function<ZonedDateTime, Object> spell) {
        OTHER.batchUpdate("DELETE FROM bill", "DROP TABLE IF EXISTS hourly",
                "CREATE TABLE hourly (id int, amount int, at " + type + ")");
        OTHER.batchUpdate("INSERT INTO hourly VALUES (?, 1, ?)", IntStream.range(-24, HOURS + 24)
                .filter(hour -> hour < 24 || hour > HOURS - 24)
                .mapToObj(hour -> new Object[] {hour, spell.apply(START.plusHours(hour))}).toList());
    }

    private static void fillWithoutZone(String zone) {
        fill(IS_POSTGRESQL ? "timestamp" : "datetime",
                time -> time.withZoneSameInstant(ZoneId.of(zone)).toLocalDateTime());
    }

    private String problems() throws Exception {
        return Books.problemsOf(name);
    }

    private void assertPaysAndWatchesThePeriod(Billing billing, Function<ZonedDateTime, Object> spell)
            throws Exception {
        assertEquals(FINISHED, billing.settle(name, spell));
        assertEquals("0 " + (HOURS - 1),
                OTHER.queryForObject("SELECT concat_ws(' ', min(sale), max(sale)) FROM bill", String.class));
        for (String sales : List.of("id < 0 OR id >= " + HOURS, "id = 0", "id = " + (HOURS - 1))) {
            OTHER.update("UPDATE hourly SET amount = 2 WHERE " + sales);
            Earnings.now = Earnings.now.plusSeconds(3600); // or the call may skip the comparison
            assertEquals(ALREADY_FINISHED, billing.settle(name, spell));
            assertFalse(problems().contains("unprotected"), problems());
            assertEquals(!sales.contains("OR"), problems().contains("late_change"), sales);
            if (!sales.contains("OR")) {
                String run = "settlement/" + name + "/2024-06";
                Books.leasectl(List.of("dismiss", run, "--seen", Books.seen(run), "--actor", "ann",
                        "--reason", "a test"));
            }
        }
    }

    @Test
    void aColumnZoneGivesThePeriodsHoursOnAnyHost() throws Exception {
        for (List<String> zones : List.of(List.of("UTC", "Asia/Seoul"), List.of("Asia/Seoul", "UTC"))) {
            try (var beans = start(zones.get(0), zones.get(1))) {
                fillWithoutZone(zones.get(1));
                assertPaysAndWatchesThePeriod(beans.getBean(Billing.class), ZonedDateTime::toLocalDateTime);
            }
        }
    }

    @Test
    void jpaPassesALocalTimeAsItIsIfNothingConvertsIt() throws Exception {
        try (var beans = start("UTC", "Asia/Seoul", "jpa=true")) {
            fillWithoutZone("Asia/Seoul");
            assertPaysAndWatchesThePeriod(beans.getBean(Billing.class), ZonedDateTime::toLocalDateTime);
        }
    }

    @Test
    void aBoundThatHibernateMovesIsReportedWithItsRemedy() throws Exception {
        assertMovedBoundIsReported("spring.jpa.properties.hibernate.jdbc.time_zone=");
    }

    @Test
    @DisabledIfEnvironmentVariable(named = "DATABASE", matches = ".*postgresql.*")
    void aBoundThatTheDriverMovesIsReportedWithItsRemedy() throws Exception {
        assertMovedBoundIsReported(
                "url-options=&preserveInstants=true&forceConnectionTimeZoneToSession=false&connectionTimeZone=");
    }

    private void assertMovedBoundIsReported(String setting) throws Exception {
        for (List<String> zones : List.of(List.of("UTC", "Asia/Seoul"), List.of("Asia/Seoul", "UTC"))) {
            try (var beans = start(zones.get(0), zones.get(1), "jpa=true", setting + zones.get(1))) {
                fillWithoutZone(zones.get(1));
                assertEquals(FINISHED, beans.getBean(Billing.class).settle(name, ZonedDateTime::toLocalDateTime));
                assertEquals(zones.get(0).equals("UTC") ? 9 : -9,
                        OTHER.queryForObject("SELECT min(sale) FROM bill", int.class));
                assertTrue(problems().contains("withZoneSameInstant(ZoneId.systemDefault())"), problems());

                name += "-mended";
                OTHER.update("DELETE FROM bill");
                assertPaysAndWatchesThePeriod(beans.getBean(Billing.class),
                        time -> time.withZoneSameInstant(ZoneId.systemDefault()).toLocalDateTime());
            }
        }
    }

    @Test
    void aColumnWithoutAZoneIsAskedAbout() throws Exception {
        try (var beans = start("UTC", "")) {
            fillWithoutZone("Asia/Seoul");
            assertEquals(FINISHED, beans.getBean(Billing.class).settle(name, ZonedDateTime::toLocalDateTime));
            assertTrue(problems().contains("columnZone"), problems());
        }
    }

    @Test
    void aHostInTheCalendarsZoneIsAskedToo() throws Exception {
        for (String zone : List.of("Asia/Seoul", "UTC")) {
            try (var beans = start("Asia/Seoul", "")) {
                fillWithoutZone(zone);
                assertEquals(FINISHED, beans.getBean(Billing.class).settle(name,
                        time -> time.withZoneSameInstant(ZoneId.of(zone)).toLocalDateTime()));
                assertTrue(problems().contains("columnZone"), problems());
            }
        }
    }

    @Test
    @EnabledIfEnvironmentVariable(named = "DATABASE", matches = ".*postgresql.*")
    void aColumnWithAZoneNeedsNoneAndSuffersFromNone() throws Exception {
        for (String zone : List.of("", "America/New_York")) {
            try (var beans = start("UTC", zone)) {
                fill("timestamptz", ZonedDateTime::toOffsetDateTime);
                assertPaysAndWatchesThePeriod(beans.getBean(Billing.class), ZonedDateTime::toOffsetDateTime);
            }
        }
    }
}
