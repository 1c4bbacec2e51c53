package leasehold;

/** What a call of a job found. None of these is an error. */
public enum JobOutcome {
    /** This call finished the period. */
    FINISHED,
    ALREADY_FINISHED,
    /** Another host or thread is working on it. */
    ELSEWHERE,
    /** An operator has cancelled the period, or paused its kind. */
    STOPPED,
    /** The job's code returned before its first chunk. A later call tries again. */
    NOT_READY
}
