package leasehold.internal.job.calendar;

import java.time.ZoneId;
import java.time.ZonedDateTime;

/** A period's name and bounds. The end is exclusive. Both bounds are null without a calendar. */
public record PeriodSpan(String name, ZonedDateTime start, ZonedDateTime end) {
    /** Returns the same instants in another zone. Null leaves the zone as it is. */
    public PeriodSpan in(ZoneId zone) {
        if (zone == null) {
            return this;
        }
        return new PeriodSpan(name, start.withZoneSameInstant(zone), end.withZoneSameInstant(zone));
    }

    /** Returns this span, or throws if it has no bounds. */
    public PeriodSpan bounded() {
        if (start == null) {
            throw new IllegalStateException("the period " + name + " has no start or end, because its job has no "
                    + "calendar");
        }
        return this;
    }
}
