package leasehold.internal.attempt;

import java.sql.Timestamp;
import java.time.LocalDateTime;
import java.util.Calendar;
import java.util.regex.Pattern;

/**
 * A time that the application binds, and that names no zone of its own.
 *
 * @param spelled as the database gets it, unless a driver converts a Timestamp that has no Calendar
 * @param stamp null if it is bound as a LocalDateTime. Hibernate makes one of that, in the JVM's zone
 * @param sql the statement, or null
 */
public record TimeParameter(LocalDateTime spelled, Timestamp stamp, boolean hasCalendar, String sql) {
    private static final Pattern RANGE = Pattern.compile("(?i)(?:[<>]=?|\\bbetween)\\s*\\?|\\?\\s*[<>]");

    /** From the arguments of setTimestamp or setObject. Null for any other value. */
    public static TimeParameter of(Object[] arguments, String sql) {
        if (!(arguments[1] instanceof Timestamp stamp)) {
            return arguments[1] instanceof LocalDateTime local ? new TimeParameter(local, null, false, sql) : null;
        }
        return arguments.length > 2 && arguments[2] instanceof Calendar calendar
                ? new TimeParameter(LocalDateTime.ofInstant(stamp.toInstant(), calendar.getTimeZone().toZoneId()),
                        stamp, true, sql)
                : new TimeParameter(stamp.toLocalDateTime(), stamp, false, sql);
    }

    /** Whether its statement selects by a range, and does not only store or look up a value. */
    public boolean isInRange() {
        return sql != null && RANGE.matcher(sql).find();
    }
}
