package leasehold.spring;

import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import javax.sql.DataSource;
import leasehold.Books;
import leasehold.LeaseException;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.BadSqlGrammarException;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The application's own table of approvals. A seal stands for one period's payees and amounts. */
final class ApprovalTable {
    private final JdbcTemplate jdbc;
    /** An insert needs a transaction, because the application's pool may have auto-commit off. */
    private final TransactionTemplate transactions;
    private final String name;
    private final Books books;

    ApprovalTable(DataSource database, String name, Books books) {
        jdbc = new JdbcTemplate(database);
        transactions = new TransactionTemplate(new DataSourceTransactionManager(database));
        this.name = name;
        this.books = books;
    }

    /** Returns null unless the seal is approved. The seal may be null. */
    String findApprover(String seal) {
        if (seal == null) {
            return null;
        }
        try {
            String query = "SELECT approver FROM " + name + " WHERE seal = ?";
            List<String> found = jdbc.queryForList(query, String.class, seal);
            return found.isEmpty() ? null : Objects.toString(found.get(0), "an unknown user");
        } catch (BadSqlGrammarException error) {
            throw unusable(error);
        }
    }

    /** Stores the approval, and records it in the job's books in the same transaction. The first approver stays. */
    void add(String period, String seal, String approver) {
        if (findApprover(seal) != null) {
            return;
        }
        String insert = "INSERT INTO " + name + " (seal, approver) VALUES (?, ?)";
        try {
            transactions.executeWithoutResult(status -> {
                jdbc.update(insert, seal, approver);
                recordInBooks(period, seal, approver);
            });
        } catch (DataAccessException error) {
            boolean isApprovedByOther = findApprover(seal) != null;
            if (!isApprovedByOther) {
                throw unusable(error);
            }
        }
    }

    private void recordInBooks(String period, String seal, String approver) {
        ConnectionCallback<Void> recording = connection -> {
            try {
                books.recordApproval(connection, period, seal, approver);
                return null;
            } catch (SQLException error) { // This must not count as a fault of the application's table.
                throw new LeaseException("cannot record the approval in the books: " + error.getMessage(), error);
            }
        };
        jdbc.execute(recording);
    }

    private LeaseException unusable(DataAccessException error) {
        return new LeaseException("cannot use the table " + name + ". It needs the columns (seal varchar(64) PRIMARY "
                + "KEY, approver varchar(100)) and defaults for any others, and the application's login needs SELECT "
                + "and INSERT on it: " + error.getMostSpecificCause().getMessage(), error);
    }
}
