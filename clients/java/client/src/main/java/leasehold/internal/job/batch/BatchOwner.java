package leasehold.internal.job.batch;

import java.sql.Connection;
import leasehold.internal.job.chunks.ChunkLoop;

/** The attempt under which Spring Batch jobs run. */
public interface BatchOwner extends ChunkLoop.Owner {
    /** Throws unless a Batch job, whose steps are not known yet, may begin. */
    void beforeLaunch();

    /** Throws unless a step with a position may write. It lends its connection, because the pool may have no other. */
    void admitBatchStep(String name, Connection connection);

    /** Notes that a chunk has committed, which may have changed no row of the record. */
    void afterChunk();

    /** Notes that the committed output does not fit this attempt's steps. It always throws. */
    void refuseSteps(String cause);

    boolean hasHalt();

    boolean canDiscard();
}
