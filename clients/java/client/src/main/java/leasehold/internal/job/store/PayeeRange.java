package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import leasehold.internal.jdbc.Dialect;

/**
 * The payees after one, and up to another, in the database's order. The books are read one range at a time.
 *
 * @param last null stands for the end
 */
public record PayeeRange(String after, String last) {
    public static final PayeeRange ALL = new PayeeRange("", null);

    private static final int PAGE = 500;

    /** Returns all payees that follow this range, or null if it reaches the end. */
    public PayeeRange rest() {
        return last == null ? null : new PayeeRange(last, null);
    }

    /** Returns SQL that continues a WHERE clause. */
    String condition() {
        return last == null ? " AND payee > ?" : " AND payee > ? AND payee <= ?";
    }

    /** Returns the values, followed by those of the {@link #condition}. */
    Object[] parametersAfter(String... values) {
        List<String> parameters = new ArrayList<>(List.of(values));
        parameters.add(after);
        if (last != null) {
            parameters.add(last);
        }
        return parameters.toArray();
    }

    /** Returns the range's beginning that has about a page of the rows. Their SQL has the clauses FROM and WHERE. */
    PayeeRange narrow(Connection connection, String rows, String... values) throws SQLException {
        String query = "SELECT payee" + rows + condition() + " ORDER BY payee LIMIT 1 OFFSET " + (PAGE - 1);
        String found = Dialect.value(connection, query, parametersAfter(values));
        return found == null ? this : new PayeeRange(after, found);
    }
}
