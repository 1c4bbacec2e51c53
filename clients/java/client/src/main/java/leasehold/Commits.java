package leasehold;

import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import leasehold.CheckedConnection.Call;

/**
 * Checks the leases before each commit on one {@link CheckedConnection}. Such a commit counts as output of the attempt,
 * but does not make up for a managed transaction that failed.
 */
final class Commits {
    private final Connection connection;
    private final Supplier<List<Lease>> leases;
    private boolean hasBegun;
    private boolean hasWritten;
    /** Whether a statement such as BEGIN or LOCK TABLES may have left a state that a commit of ours would end. */
    private boolean mayHaveState;

    Commits(Connection connection, Supplier<List<Lease>> leases) {
        this.connection = connection;
        this.leases = leases;
    }

    Object execute(Statement statement, StatementType type, Call<Object, SQLException> call) throws SQLException {
        boolean isRead = type == StatementType.READ || type == StatementType.FUNCTION
                && (Dialect.of(connection) != Dialect.POSTGRESQL || connection.isReadOnly());
        if (!connection.getAutoCommit()) {
            if (!hasBegun && !connection.isReadOnly()) {
                begin(leases.get());
            }
            hasBegun = true;
            hasWritten = hasWritten || !isRead && !leases.get().isEmpty();
            return call.run();
        }
        if (isRead) {
            return call.run();
        }
        List<Lease> current = leases.get();
        mayHaveState |= type == StatementType.OTHER;
        boolean fitsTransaction = !mayHaveState && statement.getFetchSize() == 0 // a commit would close a cursor
                && Dialect.of(connection) != Dialect.OTHER && !connection.isReadOnly();
        return fitsTransaction && current.stream().anyMatch(Transaction::verifiesRows) ? inTransaction(current, call)
                : checked(current, List.of(), call);
    }

    Object commit(Call<Object, SQLException> call) throws SQLException {
        if (!hasWritten || "FAILED".equals(Unmanaged.stateOf(connection))) { // PostgreSQL will roll back
            return end(call);
        }
        List<Lease> unchecked = leases.get().stream().filter(lease -> !lease.ledger.isCommitting()).toList();
        return end(() -> commit(unchecked, call));
    }

    Object end(Call<Object, SQLException> call) throws SQLException {
        hasBegun = false;
        hasWritten = false;
        return call.run();
    }

    private void begin(List<Lease> current) {
        for (Lease lease : current) {
            Transaction.uncounted(lease).afterBegin(() -> List.of(connection)); // the commit would be refused again
        }
    }

    private Object commit(List<Lease> current, Call<Object, SQLException> call) throws SQLException {
        try {
            return checked(current, List.of(connection), call);
        } catch (LeaseException refusal) {
            rollBack(refusal);
            throw refusal;
        }
    }

    /** Verifying on the same connection needs no second one from the pool, and meets the same server. */
    private Object inTransaction(List<Lease> current, Call<Object, SQLException> call) throws SQLException {
        Call<Object, SQLException> commit = () -> {
            connection.commit();
            connection.setAutoCommit(true);
            return null;
        };
        connection.setAutoCommit(false);
        try {
            begin(current);
            Object result;
            try {
                result = call.run();
            } catch (BatchUpdateException partial) { // its counts promise the caller that the other rows are stored
                if (Dialect.of(connection) == Dialect.MYSQL) {
                    checked(current, List.of(connection), commit);
                }
                throw partial;
            }
            checked(current, List.of(connection), commit);
            return result;
        } catch (SQLException | RuntimeException | Error error) {
            if (rollBack(error)) {
                connection.setAutoCommit(true);
            }
            throw error;
        }
    }

    /** Without a connection to verify on, the client takes another, which keeps the rows frozen during the call. */
    private Object checked(List<Lease> current, List<Connection> used, Call<Object, SQLException> call)
            throws SQLException {
        List<Transaction> checks = new ArrayList<>();
        try {
            for (Lease lease : current) {
                checks.add(Transaction.uncounted(lease));
                checks.get(checks.size() - 1).check(used, true);
            }
            checks.forEach(Transaction::assumeOutput);
            return call.run();
        } finally {
            checks.forEach(Transaction::returnConnection);
        }
    }

    private boolean rollBack(Throwable cause) {
        try {
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
            return true;
        } catch (SQLException broken) {
            cause.addSuppressed(broken);
            return false;
        }
    }
}
