package leasehold.internal.job.period;

import java.sql.Connection;
import java.util.Collection;
import java.util.Optional;
import java.util.function.Supplier;
import leasehold.internal.attempt.TimeParameter;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.job.batch.BatchWork;
import leasehold.internal.job.checks.Warnings;
import leasehold.internal.job.chunks.CommitListener;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.TransactionScope;
import leasehold.internal.link.Link;

/** Hears the statements of the job's code in the holder's process, and passes on those that bypass its chunks. */
final class StatementListener extends CommitListener {
    private final HeldPeriod held;
    private final BatchWork batch;
    private final Warnings warnings;
    private final Progress progress;

    StatementListener(HeldPeriod held, BatchWork batch, Warnings warnings, Progress progress) {
        super(true);
        this.held = held;
        this.batch = batch;
        this.warnings = warnings;
        this.progress = progress;
    }

    @Override
    public void noteTime(TimeParameter time) {
        warnings.noteTime(time);
    }

    @Override
    public void beforeRead(Connection connection, String sql) {
        TransactionScope scope = TransactionScope.current();
        Connection ofJob = scope != null ? scope.connection : batch.openConnection();
        boolean isInChunk = connection == ofJob;
        held.store().hooks().beforeRead(sql, isInChunk);
        // A reader of Spring Batch may have a connection of its own, whose locks the job does not see.
        boolean isInLoop = scope != null && scope.span != null;
        if (isInLoop ? isInChunk : batch.isInStep()) {
            warnings.noteNamedReads(sql);
        }
        if (!isInChunk) {
            warnings.noteReadOutside(connection, sql);
        }
    }

    /** Notes an update that the code of a chunk makes on another connection than the chunk's. */
    @Override
    public void beforeWrite(Connection connection, Supplier<String> updated) {
        TransactionScope scope = TransactionScope.current();
        boolean isInLoop = scope != null && scope.span != null;
        Connection ofChunk = isInLoop ? scope.connection : batch.openConnection();
        if (ofChunk != null && ofChunk != connection && Interceptor.isIntercepted(ofChunk)) {
            Optional.ofNullable(updated.get())
                    .map(TableUsage::bareName)
                    .filter(TableUsage::isApplicationTable)
                    .ifPresent(warnings::noteUpdateApart);
        }
    }

    @Override
    public void beforeDelete() {
        if (TransactionScope.current() == null) {
            batch.noteDelete();
        }
    }

    @Override
    protected void beforeCommitOutside(Collection<Connection> used) {
        batch.noteCommit(used);
        boolean isFirst = progress.noteCommitOutside();
        if (isFirst && !batch.hasLaunched()) {
            Link.LOG.warn("{} wrote outside its chunks, which a later attempt would repeat; put output in a step",
                    held.run());
        }
    }
}
