package leasehold.internal.job;

import java.time.ZonedDateTime;

/** A period's name and bounds. The end is exclusive. Both bounds are null without a calendar. */
public record Span(String name, ZonedDateTime start, ZonedDateTime end) {
    /** Throws unless it has bounds. */
    public Span bounded() {
        if (start == null) {
            throw new IllegalStateException("the period " + name + " has no start or end, because its job has no "
                    + "calendar");
        }
        return this;
    }
}
