package leasehold.internal.jdbc;

import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import leasehold.CheckedConnection.Call;
import leasehold.LeaseException;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Checks;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.attempt.Moment;
import leasehold.internal.attempt.Moment.Fact;
import leasehold.internal.link.Link;

/**
 * Asks the attempts before each commit on one intercepted connection. Such a commit counts as output of the attempt,
 * but does not make up for a managed transaction that failed.
 */
final class Commits {
    /** What the connection's open transaction has done. FOREIGN: only statements that were no attempt's work. */
    private enum Progress { IDLE, FOREIGN, READ, WROTE }

    private static final Set<Fact> UNSEEN_COMMIT = Set.of(Fact.WROTE, Fact.COMMITS_ITSELF);

    private final Connection connection;
    private final Supplier<List<Attempt>> attempts;
    private Dialect dialect;
    private Progress progress = Progress.IDLE;
    /** Whose write made the progress WROTE. */
    private Attempt writer;
    /** Whether a statement such as BEGIN or LOCK TABLES may have left a state that a commit of ours would end. */
    private boolean mayHaveState;
    private long writes;
    /** Whose work this connection first had news of. Finding the attempts costs more than reading a row. */
    private Attempt reader;

    Commits(Connection connection, Supplier<List<Attempt>> attempts) {
        this.connection = connection;
        this.attempts = attempts;
    }

    Dialect dialect() throws SQLException {
        dialect = dialect != null ? dialect : Dialect.of(connection);
        return dialect;
    }

    boolean hasOnlyRead() {
        return progress == Progress.READ;
    }

    boolean hasWritten() {
        return progress == Progress.WROTE;
    }

    long countWrites() {
        return writes;
    }

    /** Does nothing unless the work is a job's. */
    void tell(Consumer<Attempt.Pacing> news) {
        reader = reader != null ? reader : attempts.get().stream().findFirst().orElse(null);
        if (reader != null && reader.pacing != null) {
            news.accept(reader.pacing);
        }
    }

    Object execute(Statement statement, StatementType type, Consumer<Attempt.Pacing> announce,
            Call<Object, SQLException> call) throws SQLException {
        boolean isAlone = connection.getAutoCommit();
        if (type == StatementType.READ && (isAlone || progress.compareTo(Progress.READ) >= 0)) {
            return call.run();
        }
        if (type == StatementType.WRITE && !isAlone && progress == Progress.WROTE) {
            noteWrite(writer, announce);
            return writeAgain(call);
        }
        List<Attempt> current = attempts.get();
        if (current.isEmpty()) {
            progress = progress == Progress.IDLE && !isAlone ? Progress.FOREIGN : progress;
            return call.run();
        }
        if (type.compareTo(StatementType.WRITE) >= 0) {
            noteWrite(current.get(0), announce);
        }
        Call<Object, SQLException> own = type == StatementType.READ ? call : () -> {
            current.get(0).beforeWrite.handle(connection);
            return call.run();
        };
        try {
            return isAlone ? executeAlone(current, statement, type, own) : executeInTransaction(current, type, own);
        } catch (SQLException error) {
            current.forEach(attempt -> attempt.noteError(error));
            throw error;
        }
    }

    /** The driver's own calls, such as COPY, can open a transaction in which no statement was seen. */
    Object commit(Call<Object, SQLException> call) throws SQLException {
        String state = Dialect.stateOf(connection);
        boolean isWork = progress == Progress.WROTE || (progress == Progress.READ
                || progress == Progress.IDLE && "OPEN".equals(state)) && !connection.isReadOnly();
        List<Attempt> unchecked = !isWork || "FAILED".equals(state) ? List.of() // PostgreSQL will roll back
                : attempts.get().stream().filter(attempt -> !attempt.ledger.isCommitting()).toList();
        try {
            return unchecked.isEmpty() ? call.run() : committing(unchecked, Moment.TRANSACTION, facts(), call);
        } catch (LeaseException refusal) {
            rollBack(refusal);
            throw refusal;
        } finally {
            progress = Progress.IDLE;
        }
    }

    Object end(Call<Object, SQLException> call) throws SQLException {
        progress = Progress.IDLE;
        return call.run();
    }

    private void noteWrite(Attempt attempt, Consumer<Attempt.Pacing> announce) {
        writes++;
        if (attempt.pacing != null) {
            announce.accept(attempt.pacing);
        }
    }

    /** The commit will be checked already, and finding the attempts costs more than inserting a row. */
    private Object writeAgain(Call<Object, SQLException> call) throws SQLException {
        try {
            writer.beforeWrite.handle(connection);
            return call.run();
        } catch (SQLException error) {
            attempts.get().forEach(attempt -> attempt.noteError(error));
            throw error;
        }
    }

    private Object executeInTransaction(List<Attempt> current, StatementType type, Call<Object, SQLException> call)
            throws SQLException {
        if (progress.compareTo(Progress.READ) < 0) {
            progress = Progress.READ;
            beginQuietly(current);
        }
        if (type == StatementType.READ || type == StatementType.FUNCTION && connection.isReadOnly()) {
            return call.run();
        }
        progress = Progress.WROTE;
        writer = current.get(0);
        if (type == StatementType.COMMIT) {
            return committing(current, Moment.TRANSACTION, UNSEEN_COMMIT, call);
        }
        boolean mayCommit = type.compareTo(StatementType.CALL) >= 0 && dialect() == Dialect.MYSQL;
        return mayCommit ? mayEndTransaction(current, call) : call.run();
    }

    private Object executeAlone(List<Attempt> current, Statement statement, StatementType type,
            Call<Object, SQLException> call) throws SQLException {
        mayHaveState |= type.compareTo(StatementType.OTHER) >= 0;
        boolean isCall = type == StatementType.CALL;
        boolean fitsTransaction = !mayHaveState && statement.getFetchSize() == 0 // a commit would close a cursor
                && (dialect() == Dialect.MYSQL || dialect() == Dialect.POSTGRESQL && !isCall)
                && !connection.isReadOnly();
        Call<Object, SQLException> checked = () -> committing(current, Moment.STATEMENT, UNSEEN_COMMIT, call);
        if (!fitsTransaction || current.stream().noneMatch(attempt -> attempt.checks.verify())) {
            return checked.run();
        }
        return inOwnTransaction(current, isCall ? checked : call, isCall);
    }

    /** After a refusal the work may still read, and its commit is refused again. */
    private void beginQuietly(List<Attempt> current) throws SQLException {
        for (Attempt attempt : connection.isReadOnly() ? List.<Attempt>of() : current) {
            try {
                attempt.afterBegin(() -> List.of(connection));
            } catch (LeaseException refusal) {
                Link.LOG.debug("{}", refusal.getMessage());
            }
        }
    }

    private Set<Fact> facts() throws SQLException {
        boolean wrote = dialect() == Dialect.POSTGRESQL ? Dialect.mayHaveWritten(connection)
                : progress == Progress.WROTE;
        return wrote ? Set.of(Fact.WROTE) : Set.of();
    }

    /** On MySQL, a procedure or DDL can commit the open transaction. A savepoint tells afterwards whether it has. */
    private Object mayEndTransaction(List<Attempt> current, Call<Object, SQLException> call) throws SQLException {
        return checked(current, Moment.STATEMENT, UNSEEN_COMMIT, () -> {
            Dialect.query(connection, "SAVEPOINT leasehold_call");
            try {
                return call.run();
            } finally {
                try {
                    Dialect.query(connection, "RELEASE SAVEPOINT leasehold_call");
                } catch (SQLException ended) {
                    current.forEach(attempt -> attempt.ledger.note(Ledger.Fact.OUTPUT));
                }
            }
        });
    }

    /** If the client dies, the statement rolls back. Verifying on its connection also meets the same server. */
    private Object inOwnTransaction(List<Attempt> current, Call<Object, SQLException> call, boolean isCall)
            throws SQLException {
        Call<Object, SQLException> commit = () -> committing(current, Moment.STATEMENT, facts(), () -> {
            connection.commit();
            connection.setAutoCommit(true);
            return null;
        });
        connection.setAutoCommit(false);
        progress = Progress.WROTE;
        writer = current.get(0);
        try {
            beginQuietly(current);
            Object result;
            try {
                result = call.run();
            } catch (SQLException failure) { // in autocommit mode, MySQL would have kept the parts that succeeded
                if (isCall || failure instanceof BatchUpdateException && dialect() == Dialect.MYSQL) {
                    commitRest(commit, failure);
                }
                throw failure;
            }
            commit.run();
            return result;
        } catch (SQLException | RuntimeException | Error error) {
            if (rollBack(error)) {
                connection.setAutoCommit(true);
            }
            throw error;
        } finally {
            progress = Progress.IDLE;
        }
    }

    private static void commitRest(Call<Object, SQLException> commit, SQLException failure) {
        try {
            commit.run();
        } catch (SQLException second) {
            failure.addSuppressed(second);
        }
    }

    private Object committing(List<Attempt> current, Moment moment, Set<Fact> facts, Call<Object, SQLException> call)
            throws SQLException {
        return checked(current, moment, facts, () -> {
            if (facts.contains(Fact.WROTE)) {
                current.forEach(attempt -> attempt.ledger.note(Ledger.Fact.OUTPUT));
            }
            return call.run();
        });
    }

    private Object checked(List<Attempt> current, Moment moment, Set<Fact> facts, Call<Object, SQLException> call)
            throws SQLException {
        List<Checks.Verdict> verdicts = new ArrayList<>();
        try {
            current.forEach(attempt -> verdicts.add(attempt.beforeCommit(moment, List.of(connection), facts)));
            return call.run();
        } finally {
            verdicts.forEach(Checks.Verdict::close);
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
