package leasehold.internal.job.store;

/**
 * A row of the table leasehold_job, which clients/records.md describes. It stands for a period or a part.
 *
 * @param fence the fence of the latest attempt that has taken the row over
 * @param position a period's {@link Plan}, or the position at which a part's next chunk begins
 * @param basis the digests of what a period has read, or a part's {@link PartNote}
 * @param fences the fences of the attempts that wrote a period's present output, separated by commas
 */
public record JobRow(long fence, long commits, String state, String position, String basis, String fences) {
    public static JobRow of(long fence, long commits, RowState state) {
        return new JobRow(fence, commits, state.stored(), null, null, null);
    }

    public boolean is(RowState expected) {
        return state.equals(expected.stored());
    }

    public boolean hasEnded() {
        return is(RowState.Part.ENDED) || is(RowState.Part.DONE);
    }

    /** Tells whether the part has committed writes that no position shows. */
    public boolean isUntrusted() {
        return is(RowState.Part.WROTE_APART) || is(RowState.Part.TORN);
    }

    /** Returns the row after one more commit. */
    public JobRow next(RowState newState, String newPosition) {
        return new JobRow(fence, commits + 1, newState.stored(), newPosition, basis, fences);
    }

    public JobRow next(RowState newState) {
        return next(newState, position);
    }

    public JobRow withBasis(String newBasis, String newFences) {
        return new JobRow(fence, commits, state, position, newBasis, newFences);
    }

    public JobRow withCommits(long newCommits) {
        return new JobRow(fence, newCommits, state, position, basis, fences);
    }

    /** Returns a part's row with another note. */
    public JobRow withNote(PartNote note) {
        return withBasis(note.toJson(), fences);
    }
}
