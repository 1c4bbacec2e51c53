package leasehold.internal.job.chunks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.store.PartNote;

/** What the committed chunks of one part have shown about the output. Thread-safe. */
public final class PartMonitor {
    private static final long ASKING_MS = 100;
    private static final long ASKING_PERCENT = 1;

    final int stepNumber;
    /** This limits how long the part asks the server which tables it uses. */
    final TimeBudget askingBudget = new TimeBudget(ASKING_MS, ASKING_PERCENT);
    /** The part has added rows to these entries of the output. */
    final Set<String> grownEntries = ConcurrentHashMap.newKeySet();
    volatile PartNote note;
    /** A chunk of this thread has counted last. Another thread's snapshot may be older than that count. */
    volatile Thread lastCounter;
    private final OutputMonitor attempt;
    private final Map<String, Long> firstCounts;

    PartMonitor(OutputMonitor attempt, int stepNumber, PartNote note) {
        this.attempt = attempt;
        this.stepNumber = stepNumber;
        this.note = note;
        firstCounts = attempt.latestCounts;
    }

    public TableUsage tables() {
        return note.tables();
    }

    /** Call this in each transaction before the application's code. */
    public ChunkProbe openProbe(Connection connection) throws SQLException {
        return new ChunkProbe(attempt, this, connection);
    }

    void noteCommittedCounts(Map<String, Long> counts) {
        counts.forEach((entry, count) -> {
            if (count > firstCounts.getOrDefault(entry, 0L)) {
                grownEntries.add(entry);
            }
        });
        attempt.latestCounts = counts;
        lastCounter = Thread.currentThread();
    }
}
