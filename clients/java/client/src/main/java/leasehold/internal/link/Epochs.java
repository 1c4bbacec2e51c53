package leasehold.internal.link;

/** What the relay's epochs tell a reader of lease.results. */
public final class Epochs {
    private Epochs() {}

    /** Whether a record proves that the position is of a replaced topic, and lies past the mark that began an epoch. */
    public static boolean hasSkipped(long offset, long lastEpoch, boolean isMark, long epoch, long rebuild) {
        long begun = !isMark ? epoch : rebuild < epoch ? rebuild : 0;
        return offset > 0 && lastEpoch > 0 && lastEpoch < begun;
    }
}
