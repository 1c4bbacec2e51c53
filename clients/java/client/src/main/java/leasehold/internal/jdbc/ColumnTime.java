package leasehold.internal.jdbc;

import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Types;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;

/**
 * A parameter that means the same on every host and driver, to a column that has a zone and to one that has none.
 *
 * @param time in the zone in which columns without one are written
 */
public record ColumnTime(ZonedDateTime time) {
    /** PostgreSQL gives untyped text the column's type, and ignores its offset if that has no zone. */
    public void bind(PreparedStatement statement, int index) throws SQLException {
        if (Dialect.of(statement.getConnection()) == Dialect.POSTGRESQL) {
            statement.setObject(index, DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(time), Types.OTHER);
        } else {
            statement.setObject(index, time.toLocalDateTime());
        }
    }
}
