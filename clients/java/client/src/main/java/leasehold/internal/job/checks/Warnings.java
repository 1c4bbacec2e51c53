package leasehold.internal.job.checks;

import java.sql.Timestamp;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import leasehold.LeaseException;
import leasehold.internal.attempt.TimeParameter;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.link.Link;
import leasehold.internal.text.Message;
import leasehold.internal.text.Say;

/** Tells operators why the total of an attempt that goes on may be wrong. Thread-safe. */
public final class Warnings {
    private final HeldPeriod held;
    private final Reporter reporter;
    /** By their codes. */
    private final Map<String, String> reported = new LinkedHashMap<>();
    private final Set<String> updatedApart = ConcurrentHashMap.newKeySet();
    public final ReplicaReadCheck detours = new ReplicaReadCheck();
    /** Whether the code has passed the time that a bound of the period has in UTC, without a zone. */
    private volatile boolean hasBoundInUtc;
    /** The bounds that the code has passed as {@link TimeZoneCheck#mayBeMoved} describes. */
    private final Set<TimeParameter> convertible = ConcurrentHashMap.newKeySet();
    private volatile boolean isUnchecked;

    public Warnings(HeldPeriod held, Reporter reporter) {
        this.held = held;
        this.reporter = reporter;
    }

    /** Reports the first reason with each code. The reason may be null. */
    public void add(String reason) {
        if (reason == null) {
            return;
        }
        synchronized (reported) {
            if (reported.putIfAbsent(Message.codeOf(reason), reason) == null) {
                report(reason);
            }
        }
    }

    public List<String> toDoubts() {
        synchronized (reported) {
            return Stream.concat(reported.values().stream(),
                    isUnchecked ? Stream.of(Say.PROTECTION_UNCHECKED.of()) : Stream.empty()).toList();
        }
    }

    /** Returns what it has found, if anything. */
    public List<String> addChangedInput(Set<String> ownWrites) {
        String change = InputCountCheck.findChangedInput(held.history(), held.declared(), ownWrites);
        add(change);
        return Stream.ofNullable(change).toList();
    }

    /** The code of a chunk has updated the table in another transaction. */
    public void noteUpdateApart(String table) {
        updatedApart.add(table);
    }

    /** The code has passed this time to a statement. */
    public void noteTime(TimeParameter time) {
        if (TimeZoneCheck.isInUtc(time.spelled(), held.declared())) {
            hasBoundInUtc = true;
        }
        if (TimeZoneCheck.mayBeMoved(time, held.declared())) {
            convertible.add(new TimeParameter(time.spelled(), (Timestamp) time.stamp().clone(), time.hasCalendar(),
                    null));
        }
    }

    /** What an earlier attempt or another process has left in the parts' rows. */
    public void addRecorded() {
        add(held.record().sumNotes().repeat());
    }

    /** Once all steps have ended, because a later one may write what an earlier one reads. A failure only warns. */
    public void addTables(TableUsage ofBatch) {
        JobSpec declared = held.declared();
        TableUsage touched = held.record().sumNotes().touched().merge(ofBatch);
        try {
            add(declared.coverage().findUpdatedApart(updatedApart, declared, touched));
            addUnprotected(declared.coverage().findUnprotected(held.history(), declared, touched));
            add(detours.describe(held.history(), declared.coverage()));
            add(TimeZoneCheck.findMoved(held.history(), declared, convertible));
            add(TimeZoneCheck.findAmbiguous(held.history(), declared, hasBoundInUtc));
        } catch (LeaseException error) {
            isUnchecked = true;
            Link.LOG.warn(Say.TABLES_UNCHECKED.of(held.run(), error.getMessage()));
        }
    }

    /**
     * A table whose name is a word of a watched query is reported, but is no doubt: jobs that were written for 0.6.0
     * may rely on the release of their periods.
     */
    private void addUnprotected(Set<String> tables) {
        Set<String> named = new TreeSet<>(tables);
        named.removeIf(table -> !held.declared().coverage().watchedWords().contains(table));
        tables.removeAll(named);
        if (!named.isEmpty()) {
            report(Say.WATCHED_IN_NAME_ONLY.of(String.join(", ", named)));
        }
        add(tables.isEmpty() ? null : Say.UNPROTECTED_READ.of(String.join(", ", tables)));
    }

    private void report(String reason) {
        Link.LOG.warn("{}: {}", held.run(), reason);
        reporter.tryToReport(held.declared().period().name(), Reporter.Code.UNPROTECTED, reason);
    }
}
