package leasehold;

import java.time.ZonedDateTime;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * A period, with its bounds in the calendar's {@link JobCalendar#columnZone}, or else its zone. The end is exclusive.
 * Both are null if the job has no calendar.
 */
@NullMarked
public record CalendarPeriod(String name, @Nullable ZonedDateTime start, @Nullable ZonedDateTime end) {}
