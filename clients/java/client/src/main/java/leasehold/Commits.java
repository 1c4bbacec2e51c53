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
        Dialect dialect = Dialect.of(connection);
        boolean isRead = switch (type) {
            case READ -> true;
            // Only PostgreSQL tells afterwards whether it wrote, so that a read does not count as output.
            case FUNCTION_OF_ROWS -> dialect != Dialect.POSTGRESQL || connection.isReadOnly();
            case FUNCTION -> dialect == Dialect.OTHER || connection.isReadOnly();
            default -> false;
        };
        boolean mayCommit = type.compareTo(StatementType.PROCEDURE) >= 0 && dialect == Dialect.MYSQL;
        if (!connection.getAutoCommit()) {
            if (!hasBegun && !connection.isReadOnly()) {
                begin(leases.get());
            }
            hasBegun = true;
            hasWritten = hasWritten || !isRead && !leases.get().isEmpty();
            return mayCommit && !connection.isReadOnly() ? mayEndTransaction(leases.get(), call) : call.run();
        }
        if (isRead) {
            return call.run();
        }
        List<Lease> current = leases.get();
        mayHaveState |= type == StatementType.OTHER;
        boolean fitsTransaction = !mayHaveState && statement.getFetchSize() == 0 // a commit would close a cursor
                && (dialect == Dialect.MYSQL || dialect == Dialect.POSTGRESQL && type != StatementType.PROCEDURE)
                && !connection.isReadOnly();
        if (!fitsTransaction || current.stream().noneMatch(Commits::verifiesRows)) {
            return committing(current, List.of(), call);
        }
        return inTransaction(current, mayCommit ? () -> committing(current, List.of(), call) : call, mayCommit);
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

    private static boolean verifiesRows(Lease lease) {
        return lease instanceof Run run && run.reads.hasGuards();
    }

    private void begin(List<Lease> current) {
        for (Lease lease : current) {
            Transaction.uncounted(lease).afterBegin(() -> List.of(connection)); // the commit would be refused again
        }
    }

    private Object commit(List<Lease> current, Call<Object, SQLException> call) throws SQLException {
        try {
            return committing(current, List.of(connection), call);
        } catch (LeaseException refusal) {
            rollBack(refusal);
            throw refusal;
        }
    }

    /** On MySQL, a procedure or DDL can commit the open transaction. A savepoint tells afterwards whether it has. */
    private Object mayEndTransaction(List<Lease> current, Call<Object, SQLException> call) throws SQLException {
        return checked(current, List.of(), () -> {
            Dialect.query(connection, "SAVEPOINT leasehold_call");
            try {
                return call.run();
            } finally {
                try {
                    Dialect.query(connection, "RELEASE SAVEPOINT leasehold_call");
                } catch (SQLException ended) {
                    current.forEach(lease -> lease.ledger.assumeOutput());
                }
            }
        });
    }

    /** If the client dies, the statement rolls back. Verifying on its connection also meets the same server. */
    private Object inTransaction(List<Lease> current, Call<Object, SQLException> call, boolean isProcedure)
            throws SQLException {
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
            } catch (SQLException failure) { // in autocommit mode, MySQL would have kept the parts that succeeded
                if (isProcedure || failure instanceof BatchUpdateException && Dialect.of(connection) == Dialect.MYSQL) {
                    commitRest(current, commit, failure);
                }
                throw failure;
            }
            committing(current, List.of(connection), commit);
            return result;
        } catch (SQLException | RuntimeException | Error error) {
            if (rollBack(error)) {
                connection.setAutoCommit(true);
            }
            throw error;
        }
    }

    private void commitRest(List<Lease> current, Call<Object, SQLException> commit, SQLException failure) {
        try {
            committing(current, List.of(connection), commit);
        } catch (SQLException second) {
            failure.addSuppressed(second);
        }
    }

    private Object committing(List<Lease> current, List<Connection> used, Call<Object, SQLException> call)
            throws SQLException {
        return checked(current, used, () -> {
            current.forEach(lease -> lease.ledger.assumeOutput());
            return call.run();
        });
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
