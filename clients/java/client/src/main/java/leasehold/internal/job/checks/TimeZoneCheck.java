package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;
import leasehold.internal.attempt.TimeParameter;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.text.Say;

/**
 * Finds a watched query that compares an instant with a column that has no zone. The driver then chooses a zone, and
 * the job's code, which binds through an ORM or not at all, may choose another. Once the job has named the column's
 * zone, it finds a bound that is converted on its way from the code to the database.
 */
public final class TimeZoneCheck {
    private TimeZoneCheck() {}

    public static boolean isInstant(Object parameter) {
        return parameter instanceof OffsetDateTime || parameter instanceof Instant;
    }

    /** Whether the time is what a bound of the period is in UTC, and not in its calendar's zone. */
    public static boolean isInUtc(LocalDateTime time, JobSpec declared) {
        return declared.hasCalendar() && boundsOf(declared).anyMatch(bound -> bound.getOffset().getTotalSeconds() != 0
                && time.toEpochSecond(ZoneOffset.UTC) == bound.toEpochSecond());
    }

    /**
     * Null if there is none, or if the host, the driver and the job's code all keep to the calendar's zone.
     *
     * @param hasBoundInUtc whether the code has passed a bound as {@link #isInUtc} describes
     */
    public static String findAmbiguous(JobStore history, JobSpec declared, boolean hasBoundInUtc) {
        if (!declared.hasCalendar()) {
            return null;
        }
        boolean mayAgree = !hasBoundInUtc && boundsOf(declared).allMatch(
                bound -> bound.withZoneSameInstant(ZoneId.systemDefault()).getOffset().equals(bound.getOffset()));
        TableProtectionCheck coverage = declared.coverage();
        List<Query> timed = coverage.watches().get().stream()
                .filter(query -> Stream.of(query.parameters()).anyMatch(TimeZoneCheck::isInstant)).toList();
        List<Query> found = new ArrayList<>();
        for (Query query : timed) {
            history.in(coverage.database()).transact(null, open -> {
                boolean agrees = mayAgree && keepsZone(declared.period().start(), open.connection());
                found.addAll(!agrees && dependsOnZone(query, open.connection()) ? List.of(query) : List.of());
            });
        }
        return found.isEmpty() ? null : Say.ZONE_MISMATCH.of("a watched query compares the period's bounds with a "
                + "column that has no zone, so it may cover other hours than the job pays. Name the zone of that "
                + "column's values in the calendar's columnZone: " + found.get(0));
    }

    /**
     * Whether it is a Timestamp that reads, in the JVM's zone, as a bound does in the column's. One with a Calendar
     * that is the bound's instant is right, because Hibernate binds an Instant or an OffsetDateTime so.
     */
    public static boolean mayBeMoved(TimeParameter time, JobSpec declared) {
        return declared.hasColumnZone() && time.stamp() != null && isBound(time.stamp().toLocalDateTime(), declared)
                && !(time.hasCalendar()
                        && boundsOf(declared).anyMatch(bound -> bound.toInstant().equals(time.stamp().toInstant())))
                && time.isInRange();
    }

    /** Null unless the database has received one of those times as something else than a bound. */
    public static String findMoved(JobStore history, JobSpec declared, Collection<TimeParameter> times) {
        for (TimeParameter time : times) {
            LocalDateTime[] received = {time.spelled()};
            if (!time.hasCalendar()) {
                history.in(declared.coverage().database()).transact(null,
                        open -> received[0] = receive(time, open.connection()));
            }
            if (!isBound(received[0], declared)) {
                return Say.ZONE_MISMATCH.of("the job's code passed the bound " + time.stamp().toLocalDateTime()
                        + ", but Hibernate or the driver converted it to " + received[0] + ", so the job covered other "
                        + "hours than its period's. columnZone must be the zone that they convert to. Give JPA each "
                        + "bound as withZoneSameInstant(ZoneId.systemDefault()).toLocalDateTime(), and redo the "
                        + "period");
            }
        }
        return null;
    }

    /** Only MySQL's drivers convert a Timestamp, to the zone of their serverTimezone or connectionTimeZone. */
    private static LocalDateTime receive(TimeParameter time, Connection connection) throws SQLException {
        return Dialect.of(connection) != Dialect.MYSQL ? time.spelled() : LocalDateTime.parse(
                Dialect.value(connection, "SELECT DATE_FORMAT(?, '%Y-%m-%dT%H:%i:%s')", time.stamp()));
    }

    private static boolean isBound(LocalDateTime time, JobSpec declared) {
        return boundsOf(declared).anyMatch(bound -> bound.toLocalDateTime().equals(time));
    }

    private static Stream<ZonedDateTime> boundsOf(JobSpec declared) {
        return Stream.of(declared.period().start(), declared.period().end());
    }

    /** Whether a column without a zone gets the bound as its own zone spells it. */
    private static boolean keepsZone(ZonedDateTime bound, Connection connection) throws SQLException {
        String type = Dialect.of(connection) == Dialect.MYSQL ? "datetime" : "timestamp";
        String query = "SELECT 1 FROM (SELECT 1) one WHERE CAST(? AS %1$s) = CAST(? AS %1$s)".formatted(type);
        return Dialect.value(connection, query, bound.toOffsetDateTime(), bound.toLocalDateTime()) != null;
    }

    /** No column of MySQL takes an instant. On PostgreSQL, the last reading rules out an edit between the first two. */
    private static boolean dependsOnZone(Query query, Connection connection) throws SQLException {
        if (Dialect.of(connection) != Dialect.POSTGRESQL) {
            return Dialect.of(connection) == Dialect.MYSQL;
        }
        String zone = Dialect.value(connection, "SHOW TimeZone");
        String own = FastDigest.readInAnyForm(query, connection);
        return !own.equals(readIn("-12", query, connection)) && own.equals(readIn(zone, query, connection));
    }

    private static String readIn(String zone, Query query, Connection connection) throws SQLException {
        Dialect.query(connection, "SELECT set_config('TimeZone', ?, true)", zone);
        return FastDigest.readInAnyForm(query, connection);
    }
}
