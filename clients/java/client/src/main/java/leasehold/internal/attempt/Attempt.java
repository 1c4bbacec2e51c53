package leasehold.internal.attempt;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import leasehold.Handler;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.NotCommittedException;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * One grant, from its arrival to its ending. Renewals, pins, watched queries, connections and frameworks report to it,
 * and it decides whether the work may commit. {@link RunAttempt} adds a run's commands. Thread-safe.
 */
public class Attempt {
    /** How far the work has come. It only moves on, and a lost lease does not move it. */
    public enum Phase {
        /** Granted. A run covers, pins and digests; an item waits for a thread. */
        PREPARING,
        WORKING,
        /** The work has chosen its ending, which waits for the open transactions. */
        CLOSING,
        /** The ending is on its way, so later transactions are not this attempt's. */
        REPORTING,
        ENDED
    }

    /** Whether the lease is held or, if not, what ended it first. */
    public enum Hold {
        HELD,
        /** It expired, was stale at the gate, or was given back. */
        OVER,
        /** The coordinator ended it before its deadline. */
        REVOKED,
        /** The application's database ended it, and the coordinator may not know yet. */
        DISOWNED
    }

    public record Terms(long ttlMs, long timeoutMs, Consumer<Lease> onLost) {
        public Terms {
            Wire.checkRange("ttl in milliseconds", ttlMs, 1000, TimeUnit.DAYS.toMillis(1));
            Wire.checkRange("timeout in milliseconds", timeoutMs, 1, Long.MAX_VALUE);
        }
    }

    /** A job's part in the checks of each commit that may have written. */
    public interface Pacing {
        /** Whether this one leaves the comparisons to a later one, given what the pace says. */
        boolean defers(Collection<Connection> used, boolean isSpent);

        /** Whether the job has decided that this commit compares. In the test kit, it may have only read. */
        boolean mustCompare();

        /** Comes before a DELETE or TRUNCATE of the work. */
        void beforeDelete();

        /** Comes before each write of the work. The supplier names the table whose rows it updates, or gives null. */
        void beforeWrite(Connection connection, Supplier<String> updated);

        /** Comes before each query of the work. */
        void beforeRead(Connection connection, String sql);

        /** The work has bound a time without a zone to a statement. */
        void noteTime(TimeParameter time);
    }

    private static final int CAUSES = 20; // a chain of causes can be a circle

    public final JsonNode grant;
    public final Terms terms;
    public final Ledger ledger = new Ledger();
    public final Pace pace = new Pace();
    @SuppressWarnings("this-escape") // The constructor only stores the reference.
    public final Activity activity = new Activity(this);
    public volatile Checks checks = new Checks() { };
    /** Gets each connection on which the work may write. */
    public volatile Handler<Connection, SQLException> beforeWrite = connection -> { };
    /** Null unless it is a job's. */
    public volatile Pacing pacing;
    /** Guarded by the link's monitor. */
    long renewAt;
    private final AtomicReference<Phase> phase = new AtomicReference<>(Phase.PREPARING);
    private final AtomicReference<Hold> hold = new AtomicReference<>(Hold.HELD);
    private volatile long deadline;
    private volatile long progressed = Link.now();

    /** The deadline counts from {@code asked}, when the command that the grant answers was sent. */
    public Attempt(JsonNode grant, long asked, Terms terms) {
        this.grant = grant;
        this.terms = terms;
        extend(asked);
    }

    public String kind() {
        return grant.path("kind").asText();
    }

    public String name() {
        return grant.path("lease").asText();
    }

    public long fence() {
        return grant.path("fence").asLong();
    }

    public String claimId() {
        return grant.path("claim_id").asText();
    }

    public long deadline() {
        return deadline;
    }

    /** False if it had come that far already. */
    public boolean enter(Phase next) {
        return phase.getAndUpdate(now -> now.compareTo(next) < 0 ? next : now).compareTo(next) < 0;
    }

    public boolean hasReached(Phase some) {
        return phase.get().compareTo(some) >= 0;
    }

    public Hold hold() {
        if (Link.now() >= deadline) {
            hold.compareAndSet(Hold.HELD, Hold.OVER);
        }
        return hold.get();
    }

    public boolean isHeld() {
        return hold() == Hold.HELD;
    }

    public void lose(Hold cause) {
        if (isHeld()) {
            hold.compareAndSet(Hold.HELD, cause);
        }
    }

    /** The application's database has ended the lease. */
    public void disown(String cause) {
        Link.LOG.warn("{}: {}", this, cause);
        lose(Hold.DISOWNED);
    }

    public void noteProgress() {
        progressed = Link.now();
    }

    /** Whether the work has reported no progress within its timeout. */
    public boolean isStalled(long now) {
        return now - progressed >= terms.timeoutMs();
    }

    public void check() {
        if (!isHeld()) {
            throw new LeaseLostException(this + " is no longer held", null);
        }
        noteProgress();
    }

    /** Like {@link #check}, before a write. After a refusal the work is incomplete, so it can no longer finish. */
    public void checkWrite() {
        try {
            check();
        } catch (LeaseLostException lost) {
            ledger.noteRefusal();
            throw lost;
        }
    }

    /** One of the work's own statements failed. A fenced table's error is a refusal, even if the work catches it. */
    public void noteError(Throwable error) {
        if (refusalIn(error) != null) {
            ledger.noteRefusal();
        }
    }

    /** The database's refusal of a stale fence among the causes, or null. */
    public static SQLException refusalIn(Throwable error) {
        return (SQLException) Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES)
                .filter(cause -> cause instanceof SQLException sql && "LE101".equals(sql.getSQLState())).findFirst()
                .orElse(null);
    }

    /** Comes before the first output. Throws LeaseLostException if that is too late. */
    public void announce() {}

    /** Comes before writes that the client will not see. */
    public void announceUnseen() {
        ledger.note(Ledger.Fact.OUTPUT);
        announce();
    }

    /** Called before a transaction's first statement. Throws if it is already known that it cannot commit. */
    public void afterBegin(Supplier<Collection<Connection>> used) {
        try {
            for (Connection connection : checks.verify() ? used.get() : List.<Connection>of()) {
                checks.afterBegin(connection);
            }
        } catch (SQLException error) {
            throw unverified(error);
        }
    }

    /** Throws unless the work on these connections may commit. Close the verdict after the commit. */
    public Checks.Verdict beforeCommit(Moment moment, Collection<Connection> used, Set<Moment.Fact> facts) {
        checkWrite();
        Checks.Verdict verdict;
        Set<Moment.Fact> all = new HashSet<>(facts);
        if (pacing != null && pacing.mustCompare()) {
            all.add(Moment.Fact.WROTE);
        }
        boolean wrote = all.contains(Moment.Fact.WROTE);
        boolean isJob = wrote && pacing != null;
        boolean isSpent = wrote && pace.isSpent() && !hasReached(Phase.CLOSING);
        boolean defers = isJob ? pacing.defers(used, isSpent) : isSpent;
        if (defers) {
            all.add(Moment.Fact.DEFERRED);
            pace.hasDeferred = true;
        }
        long began = Link.now();
        try {
            verdict = checks.beforeCommit(moment, used, all);
        } catch (SQLException error) {
            throw unverified(error);
        }
        if (wrote && !defers) {
            pace.note(this, Link.now() - began);
        }
        try {
            checkWrite();
            return verdict;
        } catch (LeaseLostException lost) {
            verdict.close();
            throw lost;
        }
    }

    /** Between two tries. */
    public void pause() {
        try {
            Thread.sleep(Link.RETRY_MS);
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            throw new LeaseException("interrupted while waiting for the database of " + this, interrupt);
        }
    }

    @Override
    public String toString() {
        return Wire.label(grant) + " (fence " + fence() + ")";
    }

    /** The last tenth of the TTL is the margin in which a holder stops. */
    final void extend(long asked) {
        deadline = Math.max(deadline, asked + terms.ttlMs - terms.ttlMs / 10);
        renewAt = Math.max(renewAt, asked + terms.ttlMs / 3);
    }

    private NotCommittedException unverified(SQLException error) {
        return new NotCommittedException(this + ": cannot verify its rows: " + error.getMessage(), error);
    }
}
