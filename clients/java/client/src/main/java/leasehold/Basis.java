package leasehold;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.sql.DataSource;

/** What a run reads: fixes it after the grant, and keeps results from committing once it has changed. Thread-safe. */
final class Basis {
    /** The least time for which a locked row or a lagging replica is waited for. */
    static final long PATIENCE_MS = 5000;
    private static final int BEGINNINGS = 5; // each fails only if a renewal falls between two statements
    // Drivers put their own words before the database's message.
    private static final Pattern CAUSE =
            Pattern.compile("\\b(changed|expired|superseded|revoked|ended|lost|incomplete)\\b");

    /** The guards and the replica may be null. Each watch has its source. */
    record Plan(Guards guards, List<Watch> watches, DataSource database, DataSource replica) {}

    private final Run run;
    private final Plan plan;
    private final Pin pin;
    private final Object announcing = new Object();
    private volatile List<String> digests = List.of();
    private volatile String change;
    private volatile boolean isAnnounced;
    private volatile boolean hasFailedOver;

    Basis(Run run, Plan plan) {
        this.run = run;
        this.plan = plan;
        boolean needsPin = plan.guards != null && !plan.guards.pinned().isEmpty();
        pin = needsPin ? new Pin(run, plan.guards.source(), plan.guards.pinned()) : null;
    }

    /** Whether only the holder can tell if it changed. */
    boolean isHolders() {
        return pin != null || !plan.watches.isEmpty();
    }

    boolean hasGuards() {
        return plan.guards != null;
    }

    /**
     * Pins, reads the watched queries, and lets the coordinator compare both with earlier attempts. Work that is not
     * transactional may commit unseen at any moment, so it is announced now.
     */
    void fix(long waitMs, boolean isTransactional) {
        ObjectNode report = Wire.object();
        Wire.flag(report, "committing", !isTransactional && mustAnnounce());
        if (isHolders()) {
            report.put("digest", takeDigest(waitMs));
        }
        if (!report.isEmpty()) {
            run.renew(report);
        }
    }

    private String takeDigest(long waitMs) {
        String pinned = pin == null ? "" : pin.take(waitMs);
        long until = Link.now() + Math.max(waitMs, PATIENCE_MS);
        digests = plan.watches.stream().map(watch -> readOnceReplicated(watch, until)).toList();
        return HexFormat.of().formatHex(Watch.sha256().digest(Wire.utf8(digests + pinned)));
    }

    /**
     * Above READ COMMITTED, PostgreSQL refuses a transaction's first verify if there was a renewal since its snapshot.
     * Other transactions wait until their commit, so that a paused holder does not keep the rows frozen.
     */
    void afterBegin(Supplier<Collection<Connection>> used) {
        try {
            for (Connection connection : plan.guards == null ? List.<Connection>of() : used.get()) {
                verifyWithSnapshot(connection);
            }
        } catch (SQLException error) {
            throw new NotCommittedException(run + ": cannot verify its rows: " + error.getMessage(), error);
        }
    }

    /** Throws unless the transaction may commit. */
    void beforeCommit(Transaction transaction, Collection<Connection> used, boolean mayBeLast) {
        afterBegin(() -> used); // in case its beginning was not seen
        requireSameRows();
        try {
            if (mustAnnounce() && (transaction.mayWriteLate || mayHaveWritten(used))) {
                announce();
            }
            if (plan.guards != null) {
                verify(lockingConnection(transaction, used), mayBeLast);
            }
        } catch (SQLException error) {
            throw new NotCommittedException(run + ": cannot verify its rows: " + error.getMessage(), error);
        }
    }

    /** For a transaction whose commit the client will not see. */
    void atGate(Connection connection) throws SQLException {
        afterBegin(() -> List.of(connection));
        announce();
        if (plan.guards != null && hasGuards(connection)) {
            verify(connection, false);
        }
    }

    /**
     * Tells the coordinator, once, that this attempt leaves output, which a later one must not mix with other rows. If
     * the start has said so already, this still learns of a cancel before the first commit.
     */
    void announce() {
        synchronized (announcing) {
            if (mustAnnounce()) {
                run.renew(Wire.object().put("committing", true));
                isAnnounced = true;
            }
        }
    }

    /** Closes the pin, and adds the verdict to the finish. Without {@code rereads}, the last digests stand. */
    void conclude(ObjectNode finish, boolean rereads) {
        boolean isKnown = !hasFailedOver; // the pin may be closed on the former server
        try {
            if (rereads) {
                compare();
            }
        } catch (LeaseException error) {
            Link.LOG.warn("{}: {}", run, error.getMessage());
            isKnown = false;
        }
        String verdict = pin == null ? "unchanged" : pin.close();
        if (change != null || "changed".equals(verdict)) {
            finish.put("basis", "changed");
        } else if (isHolders() && isKnown && verdict != null) {
            finish.put("basis", verdict);
        }
    }

    void abandon() {
        if (pin != null) {
            pin.abandon();
        }
    }

    private boolean mustAnnounce() {
        return !isAnnounced && (isHolders() || run.coversGuardedRows());
    }

    /** A transaction that only read, as a repository's finder does, must not keep a later attempt from running. */
    private static boolean mayHaveWritten(Collection<Connection> used) throws SQLException {
        for (Connection connection : used) {
            if (connection.getAutoCommit() || (Dialect.of(connection) == Dialect.POSTGRESQL
                    ? Dialect.query(connection, "SELECT txid_current_if_assigned()").get(0).get(0) != null
                    : !connection.isReadOnly())) {
                return true;
            }
        }
        return used.isEmpty();
    }

    private String readOnceReplicated(Watch watch, long until) {
        while (true) {
            String digest = watch.digest(watch.source());
            if (agreesWithReplica(watch, digest)) {
                return digest;
            }
            if (Link.now() >= until) {
                throw new BasisChangedException(run + " did not begin: the replica lags behind the primary in the "
                        + "watched query " + watch + "; try again, or wait longer with waitUpTo", null);
            }
            run.check();
            run.pause();
        }
    }

    private boolean agreesWithReplica(Watch watch, String digest) {
        return plan.replica == null || watch.source() != plan.database || digest.equals(watch.digest(plan.replica));
    }

    private void compare() {
        for (int i = 0; i < digests.size() && change == null; i++) {
            Watch watch = plan.watches.get(i);
            if (!digests.get(i).equals(watch.digest(watch.source())) || !agreesWithReplica(watch, digests.get(i))) {
                change = "the rows of the watched query " + watch + " changed";
            }
        }
    }

    private void requireSameRows() {
        compare();
        if (change != null) {
            run.ledger.noteRefusal();
            throw new BasisChangedException(run + " cannot commit: " + change, null);
        }
    }

    /** A server that has taken over the address is asked itself: the former one would go on calling the pin intact. */
    private boolean hasGuards(Connection connection) throws SQLException {
        if (plan.guards.areBehind(connection)) {
            return true;
        }
        boolean isSuccessor = plan.guards.shareAddressWith(connection);
        if (isSuccessor) {
            hasFailedOver = true;
        }
        return isSuccessor;
    }

    /** If the results go to another database, a transaction of the client's holds the verdict until they commit. */
    private Connection lockingConnection(Transaction transaction, Collection<Connection> used) throws SQLException {
        for (Connection connection : used) {
            if (!connection.getAutoCommit() && hasGuards(connection)) {
                return connection;
            }
        }
        return transaction.borrow(plan.guards.source());
    }

    private void verifyWithSnapshot(Connection connection) throws SQLException {
        if (Dialect.of(connection) != Dialect.POSTGRESQL || connection.getAutoCommit()) {
            return;
        }
        boolean isEmpty = "IDLE".equals(Unmanaged.stateOf(connection));
        if (connection.getTransactionIsolation() <= Connection.TRANSACTION_READ_COMMITTED) {
            return;
        }
        for (int tries = 1; hasGuards(connection); tries++) {
            try {
                verify(connection, false);
                return;
            } catch (SQLException | LeaseException error) {
                if (isEmpty) {
                    connection.rollback();
                }
                boolean isConflict = error instanceof SQLException sql && "40001".equals(sql.getSQLState());
                if (!isEmpty || !isConflict || tries == BEGINNINGS) {
                    throw error;
                }
            }
        }
    }

    private void verify(Connection connection, boolean compares) throws SQLException {
        try {
            Dialect.call(connection, "lease_guard.verify", run.fence(), run.claimId().toString(), compares);
        } catch (SQLException error) {
            if (!"LE101".equals(error.getSQLState())) {
                throw error;
            }
            run.ledger.noteRefusal();
            Matcher words = CAUSE.matcher(error.getMessage());
            String cause = words.find() ? words.group() : "lost";
            if (cause.equals("changed")) {
                change = "its guarded rows changed";
                throw new BasisChangedException(run + " cannot commit: " + change, error);
            }
            run.loseToDatabase("the database says " + cause);
            throw new LeaseLostException(run + " is no longer held: the database says " + cause, error);
        }
    }
}
