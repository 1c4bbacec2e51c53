package leasehold.internal.job.checks;

import java.sql.Connection;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.LeaseException;
import leasehold.internal.attempt.TimeParameter;
import leasehold.internal.jdbc.Sources;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Tells operators why the amounts of an attempt that goes on may be wrong. In a sealed period, these warnings become
 * the doubts that hold its release. Thread-safe.
 */
public final class Warnings {
    private final HeldPeriod held;
    private final Reporter reporter;
    private final Map<String, Reason> reportedByCode = new LinkedHashMap<>();
    private final Set<String> updatedApart = ConcurrentHashMap.newKeySet();
    private final Set<String> namedReads = ConcurrentHashMap.newKeySet();
    private volatile String lastRead;
    private final ReplicaReadCheck replicaReads = new ReplicaReadCheck();
    private final TimeZoneCheck timeZones;
    private volatile boolean hasCheckFailed;

    public Warnings(HeldPeriod held, Reporter reporter) {
        this.held = held;
        this.reporter = reporter;
        timeZones = new TimeZoneCheck(held.store(), held.spec());
    }

    /** Reports the reason, unless it is null or one with the same code has been reported. */
    public void add(Reason reason) {
        if (reason == null) {
            return;
        }
        synchronized (reportedByCode) {
            if (reportedByCode.putIfAbsent(reason.code(), reason) == null) {
                report(reason);
            }
        }
    }

    public List<Reason> toDoubts() {
        synchronized (reportedByCode) {
            List<Reason> doubts = new ArrayList<>(reportedByCode.values());
            if (hasCheckFailed) {
                doubts.add(Messages.PROTECTION_UNCHECKED.reason());
            }
            return doubts;
        }
    }

    /** Reports and returns a change in the number of the earlier job's rows. Returns null if there is none. */
    public Reason checkInput(Set<String> ownWrites) {
        Reason change = InputCountCheck.find(held.store(), held.spec(), ownWrites);
        add(change);
        return change;
    }

    /** Notes that the code of a chunk has updated the table in another transaction. */
    public void noteUpdateApart(String table) {
        updatedApart.add(table);
    }

    /** Notes the names that a query reads from, where the server's locks may not show them. */
    public void noteNamedReads(String sql) {
        if (!sql.equals(lastRead)) {
            lastRead = sql;
            namedReads.addAll(Sources.of(sql));
        }
    }

    /** Notes a query that the code is about to run outside the job's own transactions. */
    public void noteReadOutside(Connection connection, String sql) {
        replicaReads.note(connection, sql);
    }

    /** A watched query cannot read the period's own rows, which change. The code may read those of any period. */
    public Plan.OutputUse findOutputUse(TableUsage usage) {
        Set<String> tables = new TreeSet<>(held.spec().output().tables());
        if (!Collections.disjoint(tables, held.spec().basis().watchedTables())) {
            return Plan.OutputUse.WATCHED;
        }
        tables.addAll(usage.writes());
        tables.addAll(held.spec().basis().exemptTables());
        if (!Collections.disjoint(tables, usage.reads()) || replicaReads.hasNamedAny(tables)) {
            return Plan.OutputUse.READ;
        }
        return usage.reads().isEmpty() ? Plan.OutputUse.UNKNOWN : Plan.OutputUse.NONE;
    }

    /** Notes a time without a zone that the code has passed to a statement. */
    public void noteTime(TimeParameter time) {
        timeZones.noteTime(time);
    }

    /**
     * Runs the checks that must wait until all steps have ended, because a later step may write what an earlier one
     * reads. A check that fails becomes a doubt, and does not fail the attempt.
     */
    public void checkAfterWork(TableUsage usage) {
        var protection = new TableProtectionCheck(held.store(), held.spec());
        try {
            add(protection.findUpdatedApart(updatedApart, usage));
            addUnprotected(protection.findUnprotected(usage, namedReads));
            add(replicaReads.find(held.store(), held.spec().basis()));
            add(timeZones.findConvertedBound());
            add(timeZones.findAmbiguousQuery());
        } catch (LeaseException error) {
            hasCheckFailed = true;
            Link.LOG.warn(Messages.TABLES_UNCHECKED.of(held.run(), error.getMessage()));
        }
    }

    private void addUnprotected(Set<String> tables) {
        if (!tables.isEmpty()) {
            add(Messages.UNPROTECTED_READ.reason(String.join(", ", tables)));
        }
    }

    private void report(Reason reason) {
        Link.LOG.warn("{}: {}", held.run(), reason);
        reporter.tryToReport(held.spec().period().name(), Reporter.Code.UNPROTECTED, reason.toString());
    }
}
