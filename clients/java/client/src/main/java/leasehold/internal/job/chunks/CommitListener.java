package leasehold.internal.job.chunks;

import java.sql.Connection;
import java.util.Collection;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.TimeParameter;
import leasehold.internal.jdbc.Interceptor;

/** Follows the commits of a job's attempt. The actions learn of the writes outside the job's own transactions. */
public record CommitListener(boolean canCompare, Consumer<Collection<Connection>> onWriteOutside,
        Consumer<String> onDeleteOutside, BiConsumer<Connection, Supplier<String>> onWrite,
        BiConsumer<Connection, String> onRead, Consumer<TimeParameter> onTime) implements Attempt.Pacing {
    @Override
    public void noteTime(TimeParameter time) {
        onTime.accept(time);
    }

    @Override
    public void beforeRead(Connection connection, String sql) {
        onRead.accept(connection, sql);
    }

    @Override
    public void beforeWrite(Connection connection, Supplier<String> updated) {
        onWrite.accept(connection, updated);
    }

    @Override
    public void beforeDelete(String table) {
        if (ChunkLoop.scope() == null) {
            onDeleteOutside.accept(table);
        }
    }

    @Override
    public boolean defers(Collection<Connection> used, boolean isSpent) {
        ChunkLoop.Scope scope = ChunkLoop.scope();
        boolean isOwn = scope != null && scope.isClosing;
        if (!isOwn && (used.isEmpty() || used.stream().anyMatch(Interceptor::mayHaveWritten))) {
            if (scope != null) {
                scope.otherCommits++;
            } else {
                onWriteOutside.accept(used);
            }
        }
        return !canCompare || isSpent && !mustCompare();
    }

    @Override
    public boolean mustCompare() {
        ChunkLoop.Scope scope = ChunkLoop.scope();
        return scope != null && scope.isClosing && scope.mustCompare;
    }
}
