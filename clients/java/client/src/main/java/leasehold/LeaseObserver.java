package leasehold;

import java.time.Duration;

/** For metrics. The client's own threads call these methods, which must return at once and not throw. */
public interface LeaseObserver {
    /** The outcome is finished, failed, released, lost or unanswered, or the coordinator's refusal of the ending. */
    default void runEnded(String kind, String outcome, Duration held) {}

    /** A start was refused with this outcome, or with basis_changed. */
    default void refused(String kind, String outcome) {}

    /** A run or an item lost its lease. */
    default void lost(String kind) {}

    /** A renewal was answered, this long after it was sent. */
    default void renewed(String kind, Duration took) {}

    /** The outcome is one of {@link Worker#outcomes}. */
    default void itemSettled(String kind, String outcome) {}

    /** A {@link Deleter} has dealt with a key: deleted, quarantined, restored, kept, unknown or failed. */
    default void deletionEnded(String kind, String outcome) {}
}
