package leasehold;

/** What a call of a job found. None of these is an error. */
public enum JobOutcome {
    /** This call finished the period; with a calendar, at least one, and none is owed now. */
    FINISHED,
    /** With a calendar: no period was owed. */
    ALREADY_FINISHED,
    /** Another host or thread is working on it. */
    ELSEWHERE,
    /** An operator has cancelled the period or paused its kind, or the client is shutting down or disabled. */
    STOPPED,
    /** The period waits for its input or a newer version, or the code returned early. A later call tries again. */
    NOT_READY;

    /** For a process that a scheduler launches: 0 if nothing is owed, 69 for STOPPED, and 75 to try again later. */
    public int exitStatus() {
        return switch (this) {
            case FINISHED, ALREADY_FINISHED -> 0;
            case STOPPED -> 69;
            case ELSEWHERE, NOT_READY -> 75;
        };
    }
}
