package leasehold;

import java.time.ZonedDateTime;
import leasehold.annotation.Nullable;

/**
 * A period, with its bounds in the calendar's {@link JobCalendar#columnZone}, or else its zone. The end is exclusive.
 * Both are null if the job has no calendar.
 */
public record CalendarPeriod(String name, @Nullable ZonedDateTime start, @Nullable ZonedDateTime end) {}
