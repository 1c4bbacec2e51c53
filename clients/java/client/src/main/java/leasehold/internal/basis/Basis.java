package leasehold.internal.basis;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import leasehold.BasisChangedException;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.NotCommittedException;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Checks;
import leasehold.internal.attempt.Moment;
import leasehold.internal.attempt.Moment.Check;
import leasehold.internal.attempt.Moment.Fact;
import leasehold.internal.jdbc.Borrowed;
import leasehold.internal.jdbc.Database;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/** What a run reads: fixes it after the grant, and keeps results from committing once it has changed. Thread-safe. */
public final class Basis implements Checks {
    /** The least time for which a locked row or a lagging replica is waited for. */
    static final long PATIENCE_MS = 5000;
    private static final Set<String> DISOWNED = Set.of("lost", "revoked", "superseded");
    private static final String ROWS_CHANGED = "its guarded rows changed";

    /** What a job compares instead of guarded rows, if no database has any. */
    public volatile String standIn = "";
    private final Attempt attempt;
    /** Null if the database does not know the attempt. */
    private final Verifier verifier;
    private final Pin pin;
    private final List<Watch> watches;
    private volatile String pinned;
    private volatile String change;
    private volatile List<Check> lastChecks = List.of();

    /** The guards may be null. The keepers are the client's. */
    public Basis(Attempt attempt, Guards guards, List<Watch> watches, Map<Object, PinKeeper> keepers) {
        this(attempt, guards == null ? null : new Verifier(attempt, guards.database(), guards),
                guards != null && guards.needsPin() ? new Pin(attempt, guards, keepers) : null, watches);
    }

    /** For a process that does part of another's attempt. The database may be null. */
    public Basis(Attempt attempt, Database database) {
        this(attempt, new Verifier(attempt, database, null), null, List.of());
    }

    private Basis(Attempt attempt, Verifier verifier, Pin pin, List<Watch> watches) {
        this.attempt = attempt;
        this.verifier = verifier;
        this.pin = pin;
        this.watches = watches;
    }

    /** Pins, and reads the watched queries. Returns the digest of both, or null if there is nothing to compare. */
    public String fix(long waitMs) {
        pinned = pin == null ? null : pin.take(waitMs);
        if (!haveDigest()) {
            return null;
        }
        long until = Link.now() + Math.max(waitMs, PATIENCE_MS);
        List<String> watched = watches.stream().map(watch -> takeOnceReplicated(watch, until)).toList();
        attempt.pace.firstDigestMs = watches.stream().mapToLong(Watch::firstDigestMs).sum();
        return Digests.of(pinned, watched, attempt.grant.path("earlier_digest").textValue(), () -> {
            List<String> old = watches.stream().map(Watch::readOld).toList();
            return watches.stream().allMatch(Watch::isUnchanged) ? old : List.of(); // else it is of other rows
        });
    }

    @Override
    public List<Source> sources() {
        Set<String> types = verifier == null ? Set.of() : verifier.guards.types();
        String rows = pinned != null ? pinned : types.isEmpty() ? standIn : verifier.digestRows();
        List<Source> sources = new ArrayList<>();
        String nameOfRows = "the guarded rows of " + String.join(", ", types);
        sources.add(new Source(nameOfRows, FastDigest.toStored(rows), List.of()));
        for (Watch watch : watches) {
            sources.add(new Source("the result of " + watch, FastDigest.toStored(watch.first()), watch.columns()));
        }
        return sources;
    }

    @Override
    public boolean haveChanged() {
        return change != null;
    }

    @Override
    public boolean haveChangedWatch() {
        return change != null && !change.equals(ROWS_CHANGED);
    }

    @Override
    public boolean exist() {
        return pin != null || !watches.isEmpty();
    }

    @Override
    public boolean haveWatches() {
        return !watches.isEmpty();
    }

    @Override
    public boolean haveDigest() {
        return pin != null && !pin.isEmpty() || !watches.isEmpty();
    }

    @Override
    public boolean compareAtClose() {
        return pin != null && !pin.isEmpty() && verifier.guards.dialect() == Dialect.MYSQL;
    }

    @Override
    public boolean verify() {
        return verifier != null;
    }

    @Override
    public void afterBegin(Connection connection) throws SQLException {
        if (verifier != null && verifier.hasSnapshot(connection)
                && Moment.BEGIN.checks(Set.of(Fact.SNAPSHOT)).contains(Check.VERIFY)) {
            refuseFor(verifier.verifyFirst(connection));
        }
    }

    @Override
    public Verdict beforeCommit(Moment moment, Collection<Connection> used, Set<Fact> facts) throws SQLException {
        List<Check> checks = moment.checks(facts);
        for (Connection connection : checks.isEmpty() ? List.<Connection>of() : used) {
            afterBegin(connection); // in case its beginning was not seen, and before the announcement renews
        }
        lastChecks = checks;
        if (checks.contains(Check.WATCH)) {
            compare(!facts.contains(Fact.COMMITS_ITSELF));
            requireSameRows(used);
        }
        if (facts.contains(Fact.WROTE)) {
            attempt.announce();
        }
        if (verifier == null || checks.isEmpty()) {
            return Verdict.NONE;
        }
        Connection own = facts.contains(Fact.COMMITS_ITSELF) ? null : verifier.chooseFrom(used);
        Borrowed other = own == null ? verifier.borrow() : null;
        try {
            refuseFor(verifier.verify(own != null ? own : other.connection, checks.contains(Check.COMPARE)));
            return own != null ? Verdict.NONE : other;
        } catch (SQLException | RuntimeException error) {
            if (other != null) {
                other.close();
            }
            throw error;
        }
    }

    @Override
    public void atGate(Connection connection) throws SQLException {
        afterBegin(connection);
        requireSameRows(List.of(connection));
        attempt.announce();
        if (verifier != null && verifier.chooseFrom(List.of(connection)) != null) {
            refuseFor(verifier.verify(connection, false));
        }
    }

    @Override
    public String conclude(Set<Fact> facts) {
        // A commit that wrote nothing has not read the watched queries, so it cannot stand in for the finish.
        boolean rereads = Moment.FINISH.checks(facts).contains(Check.WATCH) || !lastChecks.contains(Check.WATCH);
        boolean isKnown = !rereads || compareAtLast();
        String verdict = pin == null ? "unchanged" : pin.close();
        if (pin != null && pin.isEmpty()) {
            refuseFor(DISOWNED.contains(verdict) ? verdict : null);
        } else if (pin != null) {
            isKnown &= verdict.equals("unchanged") && !verifier.hasFailedOver; // it may be the former server's
        }
        return change != null || verdict.equals("changed") ? "changed" : haveDigest() && isKnown ? "unchanged" : null;
    }

    @Override
    public void confirmPrimary() {
        if (pin != null && pin.isOpen()
                && (Set.of("lost", "unknown").contains(pin.close()) || verifier.hasFailedOver)) {
            throw new NotCommittedException(Messages.PIN_NOT_FOUND.of(attempt), null);
        }
    }

    @Override
    public void abandon() {
        if (pin != null) {
            pin.abandon();
        }
    }

    private String takeOnceReplicated(Watch watch, long until) {
        attempt.activity.text = "reading " + watch;
        for (String text = watch.take(); true; text = watch.take()) {
            if (text != null) {
                return text;
            }
            if (Link.now() >= until) {
                throw new BasisChangedException(attempt + " did not begin: the replica lags behind the primary in "
                        + watch + "; try again, or wait longer with waitUpTo", null);
            }
            attempt.check();
            attempt.pause();
        }
    }

    private void compare(boolean isBesideWork) {
        for (Watch watch : watches) {
            if (change == null && !(isBesideWork ? watch.isUnchangedBesideWork() : watch.isUnchanged())) {
                change = "the rows of " + watch + " changed";
            }
        }
    }

    /** False if it cannot tell. The work is done, so it is worth waiting a TTL for a connection. */
    private boolean compareAtLast() {
        long until = Link.now() + attempt.terms.ttlMs();
        while (true) {
            try {
                compare(false);
                return true;
            } catch (LeaseException error) {
                if (Watch.isMeaningless(error.getCause()) || Link.now() >= until || !attempt.isHeld()) {
                    Link.LOG.warn("{}: {}", attempt, error.getMessage());
                    return false;
                }
                attempt.pause();
            }
        }
    }

    private void requireSameRows(Collection<Connection> used) throws SQLException {
        for (Watch watch : watches) {
            for (Connection connection : used) {
                if (change == null && !watch.isSameFor(connection)) {
                    change = watch + " gives other rows in the work's schema or database than where it was first "
                            + "read; choose the tenant before the start, or name the query's schema or DataSource";
                }
            }
        }
        if (change != null) {
            attempt.ledger.noteRefusal();
            throw new BasisChangedException(attempt + " cannot commit: " + change, null);
        }
    }

    /** Throws unless the database's cause is null. */
    private void refuseFor(String cause) {
        if (cause == null) {
            return;
        }
        attempt.ledger.noteRefusal();
        if (cause.equals("changed")) {
            change = ROWS_CHANGED;
            throw new BasisChangedException(attempt + " cannot commit: " + change, null);
        }
        attempt.disown("the database says " + cause);
        throw new LeaseLostException(attempt + " is no longer held: the database says " + cause, null);
    }
}
