package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import leasehold.internal.attempt.TimeParameter;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Finds a watched query that compares an instant with a column that has no zone. The driver then chooses a zone, and
 * the job's code, which binds through an ORM or not at all, may choose another. Once the job has named the column's
 * zone, it finds a bound that is converted on its way from the code to the database. Thread-safe.
 */
public final class TimeZoneCheck {
    private final JobSpec spec;
    private final JobStore watchedDatabase;
    /** The code has passed these bounds in a form that Hibernate or the driver may convert. */
    private final Set<TimeParameter> convertible = ConcurrentHashMap.newKeySet();

    TimeZoneCheck(JobStore store, JobSpec spec) {
        this.spec = spec;
        watchedDatabase = store.inDatabase(spec.basis().database());
    }

    public static boolean isInstant(Object parameter) {
        return parameter instanceof OffsetDateTime || parameter instanceof Instant;
    }

    /** Notes a time without a zone that the job's code has passed to a statement. */
    void noteTime(TimeParameter time) {
        if (mayBeConverted(time)) {
            Timestamp copy = (Timestamp) time.stamp().clone();
            convertible.add(new TimeParameter(time.spelled(), copy, time.hasCalendar(), null));
        }
    }

    /**
     * Describes a watched query whose rows depend on the driver's zone. Returns null if there is none, or if the
     * calendar, the host and the driver all use UTC.
     */
    Reason findAmbiguousQuery() {
        if (!spec.hasCalendar()) {
            return null;
        }
        List<Query> ambiguous = spec.basis().watches().get().stream()
                .filter(query -> Stream.of(query.parameters()).anyMatch(TimeZoneCheck::isInstant))
                .filter(query -> watchedDatabase.query(connection -> isAmbiguous(query, connection)))
                .toList();
        if (ambiguous.isEmpty()) {
            return null;
        }
        return Messages.ZONE_MISMATCH.reason("a watched query compares the period's bounds with a column that has no "
                + "zone, so it may cover other hours than the job pays. Name the zone of that column's values in the "
                + "calendar's columnZone: " + ambiguous.get(0));
    }

    /** Describes a bound that the database has received as another time, or returns null. */
    Reason findConvertedBound() {
        for (TimeParameter time : convertible) {
            LocalDateTime received =
                    time.hasCalendar() ? time.spelled() : watchedDatabase.query(connection -> echo(time, connection));
            if (!isBound(received)) {
                return Messages.ZONE_MISMATCH.reason("the job's code passed the bound " + time.stamp().toLocalDateTime()
                        + ", but Hibernate or the driver converted it to " + received + ", so the job covered other "
                        + "hours than its period's. columnZone must be the zone that they convert to. Give JPA each "
                        + "bound as withZoneSameInstant(ZoneId.systemDefault()).toLocalDateTime(), and redo the "
                        + "period");
            }
        }
        return null;
    }

    private boolean isAmbiguous(Query query, Connection connection) throws SQLException {
        boolean isAllUtc = bounds()
                .flatMap(bound -> Stream.of(bound, bound.withZoneSameInstant(ZoneId.systemDefault())))
                .allMatch(bound -> bound.getOffset().equals(ZoneOffset.UTC));
        if (isAllUtc && keepsZone(spec.period().start(), connection)) {
            return false;
        }
        return dependsOnZone(query, connection);
    }

    /** Tells whether the time is a Timestamp that reads, in the JVM's zone, as a bound does in the column's zone. */
    private boolean mayBeConverted(TimeParameter time) {
        if (!spec.schedule().hasColumnZone() || time.stamp() == null || !isBound(time.stamp().toLocalDateTime())) {
            return false;
        }
        // Hibernate binds an Instant or an OffsetDateTime with a Calendar, which is right.
        boolean isExactInstant =
                time.hasCalendar() && bounds().anyMatch(bound -> bound.toInstant().equals(time.stamp().toInstant()));
        return !isExactInstant && time.isInRange();
    }

    /** Returns the time as the server gets it. Only MySQL's drivers convert a Timestamp, to their configured zone. */
    private static LocalDateTime echo(TimeParameter time, Connection connection) throws SQLException {
        if (Dialect.of(connection) != Dialect.MYSQL) {
            return time.spelled();
        }
        String query = "SELECT DATE_FORMAT(?, '%Y-%m-%dT%H:%i:%s')";
        return LocalDateTime.parse(Dialect.value(connection, query, time.stamp()));
    }

    private boolean isBound(LocalDateTime time) {
        return bounds().anyMatch(bound -> bound.toLocalDateTime().equals(time));
    }

    private Stream<ZonedDateTime> bounds() {
        return Stream.of(spec.period().start(), spec.period().end());
    }

    /** Tells whether a column without a zone gets the bound as the bound's own zone spells it. */
    private static boolean keepsZone(ZonedDateTime bound, Connection connection) throws SQLException {
        String type = Dialect.of(connection) == Dialect.MYSQL ? "datetime" : "timestamp";
        String query = "SELECT 1 FROM (SELECT 1) one WHERE CAST(? AS %1$s) = CAST(? AS %1$s)".formatted(type);
        return Dialect.value(connection, query, bound.toOffsetDateTime(), bound.toLocalDateTime()) != null;
    }

    /**
     * On MySQL every such query depends on the zone, because no column takes an instant. On PostgreSQL, the query is
     * read in two zones, and a third reading rules out an edit between the first two.
     */
    private static boolean dependsOnZone(Query query, Connection connection) throws SQLException {
        if (Dialect.of(connection) != Dialect.POSTGRESQL) {
            return Dialect.of(connection) == Dialect.MYSQL;
        }
        String zone = Dialect.value(connection, "SHOW TimeZone");
        String digest = FastDigest.readInAnyForm(query, connection);
        return !digest.equals(readIn("-12", query, connection)) && digest.equals(readIn(zone, query, connection));
    }

    private static String readIn(String zone, Query query, Connection connection) throws SQLException {
        Dialect.query(connection, "SELECT set_config('TimeZone', ?, true)", zone);
        return FastDigest.readInAnyForm(query, connection);
    }
}
