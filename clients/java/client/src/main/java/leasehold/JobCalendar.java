package leasehold;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import leasehold.annotation.Nullable;
import leasehold.internal.job.CalendarCall;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.link.Wire;

/** The periods that a job owes: each is due when it has ended. Immutable. An invalid value throws at once. */
public final class JobCalendar {
    private static final Duration LATE_AFTER = Duration.ofHours(12);

    final Calendar periods;
    final Duration lateAfter;
    /** Null for the default. */
    final Integer catchUp;
    /** Null unless it was declared. */
    final ZoneId columnZone;
    final int lookBack;

    private JobCalendar(Calendar periods, Duration lateAfter, Integer catchUp, ZoneId columnZone, int lookBack) {
        this.lookBack = lookBack;
        this.columnZone = columnZone;
        this.periods = periods;
        this.lateAfter = lateAfter;
        this.catchUp = catchUp;
    }

    /**
     * Later periods are spelled like the first.
     *
     * @param first the first period that the job must settle, such as 2026-06, 2026-W23 or 2026-06-01
     * @param zone where days begin: UTC, or a region's name such as Asia/Seoul
     */
    public static JobCalendar of(Every every, String first, String zone) {
        return new JobCalendar(new Calendar(Calendar.Unit.valueOf(every.name()), first, zone, Duration.ZERO),
                LATE_AFTER, null, null, Integer.MAX_VALUE);
    }

    static JobCalendar of(CalendarCall.Terms terms) {
        return new JobCalendar(terms.calendar(), terms.lateAfter(), terms.catchUp(), null, Integer.MAX_VALUE);
    }

    /** For framework integrations. */
    public CalendarCall.Terms terms(@Nullable String after) {
        return new CalendarCall.Terms(periods, lateAfter, catchUp, after);
    }

    /** How long after its end a period is due. The default is none. */
    public JobCalendar delay(Duration delay) {
        return new JobCalendar(new Calendar(periods.unit, periods.first, periods.zone.getId(), delay), lateAfter,
                catchUp, columnZone, lookBack);
    }

    /** How long a period may be due before {@code leasectl stuck} lists it. The default is 12 hours. */
    public JobCalendar lateAfter(Duration patience) {
        return new JobCalendar(periods, Calendar.checkDuration("lateAfter", patience), catchUp, columnZone, lookBack);
    }

    /** How many periods may be owed at the job's first call. The default is 7 days, 4 weeks or 3 months. */
    public JobCalendar catchUp(int count) {
        return new JobCalendar(periods, lateAfter, (int) Wire.checkRange("catchUp", count, 0, Integer.MAX_VALUE),
                columnZone, lookBack);
    }

    /**
     * The zone of the values in time columns that have none, such as DATETIME. A period's bounds are then given in this
     * zone, so that {@code toLocalDateTime()} is the column's value, and a watched query gets the same.
     */
    public JobCalendar columnZone(String zone) {
        return new JobCalendar(periods, lateAfter, catchUp, Calendar.zoneOf(zone), lookBack);
    }

    /** How many periods are searched for late changes: by default all, and at least 7 days, 4 weeks or 3 months. */
    public JobCalendar lookBack(int count) {
        return new JobCalendar(periods, lateAfter, catchUp, columnZone,
                (int) Wire.checkRange("lookBack", count, 0, Integer.MAX_VALUE));
    }

    /** Throws if the first period is more than 366 days away. Each call of the job checks that. */
    public void requireNear(Instant now) {
        periods.requireNear(now);
    }
}
