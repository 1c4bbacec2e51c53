package leasehold.internal.job;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;

/**
 * Finds a watched query that compares an instant with a column that has no zone. The driver then chooses a zone, and
 * the job's code, which binds through an ORM or not at all, may choose another.
 */
public final class Bounds {
    private Bounds() {}

    public static boolean isInstant(Object parameter) {
        return parameter instanceof OffsetDateTime || parameter instanceof Instant;
    }

    /** Whether the time is what a bound of the period is in UTC, and not in its calendar's zone. */
    static boolean isInUtc(LocalDateTime time, Declared declared) {
        return declared.hasCalendar() && boundsOf(declared).anyMatch(bound -> bound.getOffset().getTotalSeconds() != 0
                && time.toEpochSecond(ZoneOffset.UTC) == bound.toEpochSecond());
    }

    /**
     * Null if there is none, or if the host, the driver and the job's code all keep to the calendar's zone.
     *
     * @param hasBoundInUtc whether the code has passed a bound as {@link #isInUtc} describes
     */
    static String findAmbiguous(History history, Declared declared, boolean hasBoundInUtc) {
        if (!declared.hasCalendar()) {
            return null;
        }
        boolean mayAgree = !hasBoundInUtc && boundsOf(declared).allMatch(
                bound -> bound.withZoneSameInstant(ZoneId.systemDefault()).getOffset().equals(bound.getOffset()));
        Coverage coverage = declared.coverage();
        List<Query> timed = coverage.watches().get().stream()
                .filter(query -> Stream.of(query.parameters()).anyMatch(Bounds::isInstant)).toList();
        List<Query> found = new ArrayList<>();
        for (Query query : timed) {
            history.in(coverage.database()).transact(null, open -> {
                boolean agrees = mayAgree && keepsZone(declared.period().start(), open.connection());
                found.addAll(!agrees && dependsOnZone(query, open.connection()) ? List.of(query) : List.of());
            });
        }
        return found.isEmpty() ? null : "a watched query compares the period's bounds with a column that has no zone, "
                + "so it may cover other hours than the job pays. Name the zone of that column's values in the "
                + "calendar's columnZone: " + found.get(0);
    }

    private static Stream<ZonedDateTime> boundsOf(Declared declared) {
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
        String own = query.read(connection);
        return !own.equals(readIn("-12", query, connection)) && own.equals(readIn(zone, query, connection));
    }

    private static String readIn(String zone, Query query, Connection connection) throws SQLException {
        Dialect.query(connection, "SELECT set_config('TimeZone', ?, true)", zone);
        return query.read(connection);
    }
}
