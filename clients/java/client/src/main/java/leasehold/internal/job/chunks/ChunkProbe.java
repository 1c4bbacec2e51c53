package leasehold.internal.job.chunks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.store.PartNote;

/** Measures one transaction of a part, after the application's code, and makes the note that commits with it. */
public final class ChunkProbe {
    private final OutputMonitor attempt;
    private final PartMonitor part;
    private final Connection connection;
    private final PartNote noteBefore;
    private final boolean followsOwnCount;
    /** This is the session's count of changed rows before the code, or null if it was not read. */
    private final Long changesBefore;
    private boolean wrote;
    /** The counts are null unless this transaction has counted the output. */
    private Map<String, Long> counts;
    private TableUsage tables = TableUsage.NONE;
    private boolean isUncompared;

    ChunkProbe(OutputMonitor attempt, PartMonitor part, Connection connection) throws SQLException {
        this.attempt = attempt;
        this.part = part;
        this.connection = connection;
        noteBefore = part.note;
        followsOwnCount = part.lastCounter == Thread.currentThread();
        wrote = noteBefore.wrote();
        changesBefore = awaitsFirstWrite() ? Output.countChanges(connection) : null;
    }

    public boolean awaitsFirstWrite() {
        return attempt.output.isDeclared() && !wrote;
    }

    /** MySQL also counts a query's temporary rows as changes, so only a writing statement can have changed a row. */
    public void noteWrites(boolean hasWriteStatement) throws SQLException {
        if (!wrote && hasWriteStatement) {
            wrote = changesBefore == null || !changesBefore.equals(Output.countChanges(connection));
        }
    }

    public void noteWritesApart() {
        wrote = true;
    }

    public boolean mayAskForTables() {
        return attempt.serverShowsTables && part.askingBudget.hasTimeLeft();
    }

    /** Finds the tables that the transaction has used. A part's last chunk asks the server whatever that costs. */
    public void noteTables(boolean isLast) throws SQLException {
        if (attempt.serverShowsTables && (isLast || part.askingBudget.hasTimeLeft())) {
            long start = System.nanoTime();
            TableUsage found = TableUsage.find(connection, attempt.job);
            part.askingBudget.chargeSince(start);
            if (found == null) {
                attempt.serverShowsTables = false;
            } else {
                tables = found;
            }
        }
        if (!attempt.serverShowsTables && !attempt.isInProcess) {
            tables = tables.merge(TableUsage.ofStatements(connection));
        }
    }

    public void noteUncompared() {
        isUncompared = true;
    }

    /** Returns the note to store with the position. If it counts the output, it throws for rows that have vanished. */
    public PartNote measure(boolean mustCount) throws SQLException {
        if (mustCount || attempt.countingBudget.hasTimeLeft()) {
            long start = System.nanoTime();
            counts = attempt.output.count(connection);
            attempt.countingBudget.chargeSince(start);
            refuseLoss();
        }
        return toNote();
    }

    public void committed() {
        part.note = toNote();
        if (counts != null) {
            part.noteCommittedCounts(counts);
        }
    }

    private PartNote toNote() {
        PartNote merged = part.note.merge(new PartNote(wrote, Map.of(), tables, part.stepNumber, isUncompared));
        return counts == null ? merged : merged.withRows(counts);
    }

    /** Only entries to which the part has added rows are compared. In any other, the part may delete on purpose. */
    private void refuseLoss() {
        if (!followsOwnCount) {
            return;
        }
        for (String entry : part.grownEntries) {
            String loss = Output.findLoss(noteBefore.rows(), Map.of(entry, counts.get(entry)));
            if (loss != null) {
                throw attempt.onLoss.apply(loss);
            }
        }
    }
}
