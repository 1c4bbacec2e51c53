package leasehold.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import javax.sql.DataSource;
import leasehold.LeaseException;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.money.ApprovalStore;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;

/** The application's own table of approvals. A seal stands for one period's payees and amounts. */
record ApprovalTable(DataSource database, String name, int needed) implements ApprovalStore {
    /** The seal may be null. */
    boolean isApproved(String seal) {
        ConnectionCallback<List<String>> reading = connection -> readApprovers(connection, seal);
        return seal != null && new JdbcTemplate(database).execute(reading).size() >= needed;
    }

    @Override
    public List<String> readApprovers(Connection connection, String seal) {
        return execute(connection, "SELECT approver FROM " + name + " WHERE seal = ?", seal).stream()
                .map(row -> Objects.toString(row.get(0), "an unknown user")).distinct().sorted().toList();
    }

    @Override
    public void add(Connection connection, String seal, String approver) {
        execute(connection, "INSERT INTO " + name + " (seal, approver) VALUES (?, ?)", seal, approver);
    }

    @Override
    public void delete(Connection connection, String seal) {
        execute(connection, "DELETE FROM " + name + " WHERE seal = ?", seal);
    }

    private List<List<String>> execute(Connection connection, String sql, Object... values) {
        try {
            return Dialect.query(connection, sql, values);
        } catch (SQLException error) {
            throw new LeaseException("cannot use the table " + name + ". It needs the columns (seal varchar(64), "
                    + "approver varchar(100), PRIMARY KEY (seal, approver)) and defaults for any others, and the "
                    + "application's login needs SELECT, INSERT and DELETE on it: " + error.getMessage(), error);
        }
    }
}
