package leasehold.internal.files;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import leasehold.Deleter;
import leasehold.FileColumns;

/**
 * Where the application refers to files.
 *
 * @param inUse the whole check
 * @param columns the columns that the check reads, or none if the check is the application's own function
 * @param namedInCode maps each key that matches a pattern of files to keep to its reason
 */
public record References(Deleter.InUse inUse, List<Column> columns, Scope scope,
        Function<List<String>, Map<String, String>> namedInCode) {
    /** Tells whether the columns and patterns are all that the check knows. */
    boolean areDeclared() {
        return inUse instanceof FileColumns;
    }

    boolean hasTexts(Connection connection) throws SQLException {
        for (Column column : columns) {
            if (column.inAllSchemas(connection).stream().anyMatch(column::hasTexts)) {
                return true;
            }
        }
        return false;
    }

    Set<String> labels(Connection connection) throws SQLException {
        Set<String> labels = new HashSet<>();
        for (Column column : columns) {
            column.inAllSchemas(connection).forEach(found -> labels.add(found.label()));
        }
        return labels;
    }

    /** Reads in one pass all that the check could find in the columns. */
    void uses(Connection connection, Column.Uses uses) throws SQLException {
        for (Column column : columns) {
            column.uses(connection, scope, uses);
        }
    }
}
