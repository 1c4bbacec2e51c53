package leasehold.internal.job;

/**
 * A row of the table leasehold_job.
 *
 * @param state of a period: working, mixed, complete or finished. Of a part: working, loose, torn, ended or done
 */
public record Row(long fence, long commits, String state, String position, String basis, String fences) {
    static Row of(long fence, long commits, String state) {
        return new Row(fence, commits, state, null, null, null);
    }

    boolean is(String some) {
        return state.equals(some);
    }

    boolean hasEnded() {
        return is("ended") || is("done");
    }

    /** After one more commit. */
    Row next(String newState, String newPosition) {
        return new Row(fence, commits + 1, newState, newPosition, basis, fences);
    }

    Row over(String newBasis, String newFences) {
        return new Row(fence, commits, state, position, newBasis, newFences);
    }
}
