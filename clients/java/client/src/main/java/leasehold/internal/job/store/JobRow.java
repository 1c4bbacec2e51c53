package leasehold.internal.job.store;

/** A row of the table leasehold_job, which docs/reference/job-record.md describes. */
public record JobRow(long fence, long commits, String state, String position, String basis, String fences) {
    public static JobRow of(long fence, long commits, RowState state) {
        return new JobRow(fence, commits, state.stored(), null, null, null);
    }

    public boolean is(RowState some) {
        return state.equals(some.stored());
    }

    public boolean hasEnded() {
        return is(RowState.Part.ENDED) || is(RowState.Part.DONE);
    }

    /** Whether the part has committed writes that no position shows. */
    public boolean isUntrusted() {
        return is(RowState.Part.WROTE_APART) || is(RowState.Part.TORN);
    }

    /** After one more commit. */
    public JobRow next(RowState newState, String newPosition) {
        return new JobRow(fence, commits + 1, newState.stored(), newPosition, basis, fences);
    }

    public JobRow next(RowState newState) {
        return next(newState, position);
    }

    public JobRow over(String newBasis, String newFences) {
        return new JobRow(fence, commits, state, position, newBasis, newFences);
    }

    /** For a part's row. */
    public JobRow noting(PartNote note) {
        return over(note.text(), fences);
    }
}
