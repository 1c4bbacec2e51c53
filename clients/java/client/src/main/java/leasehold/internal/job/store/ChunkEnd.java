package leasehold.internal.job.store;

/**
 * A chunk whose work is done, and which is about to commit.
 *
 * @param canDiscard whether its job can start over
 */
public record ChunkEnd(String run, String part, boolean endsLoop, boolean canDiscard) {}
