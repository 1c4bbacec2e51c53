package leasehold.internal.job;

import java.time.ZoneId;
import java.time.ZonedDateTime;

/** A period's name and bounds. The end is exclusive. Both bounds are null without a calendar. */
public record Span(String name, ZonedDateTime start, ZonedDateTime end) {
    /** The same instants. Null leaves the zone as it is. */
    public Span in(ZoneId zone) {
        return zone == null ? this : new Span(name, start.withZoneSameInstant(zone), end.withZoneSameInstant(zone));
    }

    /** Throws unless it has bounds. */
    public Span bounded() {
        if (start == null) {
            throw new IllegalStateException("the period " + name + " has no start or end, because its job has no "
                    + "calendar");
        }
        return this;
    }
}
