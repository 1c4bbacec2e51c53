package leasehold.internal.job;

/** A row of the table leasehold_job, which docs/reference/job-record.md describes. */
public record Row(long fence, long commits, String state, String position, String basis, String fences) {
    static Row of(long fence, long commits, State state) {
        return new Row(fence, commits, state.stored(), null, null, null);
    }

    public boolean is(State some) {
        return state.equals(some.stored());
    }

    boolean hasEnded() {
        return is(State.Part.ENDED) || is(State.Part.DONE);
    }

    /** Whether the part has committed writes that no position shows. */
    boolean isUntrusted() {
        return is(State.Part.WROTE_APART) || is(State.Part.TORN);
    }

    /** After one more commit. */
    Row next(State newState, String newPosition) {
        return new Row(fence, commits + 1, newState.stored(), newPosition, basis, fences);
    }

    public Row next(State newState) {
        return next(newState, position);
    }

    Row over(String newBasis, String newFences) {
        return new Row(fence, commits, state, position, newBasis, newFences);
    }

    /** For a part's row. */
    Row noting(Note note) {
        return over(note.text(), fences);
    }
}
