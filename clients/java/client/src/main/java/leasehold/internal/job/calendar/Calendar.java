package leasehold.internal.job.calendar;

import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.time.temporal.IsoFields;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** A job's periods, as tests/clients/rules/calendars.txt defines them. They are numbered from 0, the first. */
public final class Calendar {
    public enum Unit {
        DAY(ChronoUnit.DAYS, 7, "2026-06-01 or 20260601", Spelling.DATE, Spelling.DIGITS),
        WEEK(ChronoUnit.WEEKS, 4, "2026-W23, or its first day as 2026-06-01 or 20260601", Spelling.WEEK, Spelling.DATE,
                Spelling.DIGITS),
        MONTH(ChronoUnit.MONTHS, 3, "2026-06, 202606, 2026-06-01 or 20260601", Spelling.MONTH, Spelling.MONTH_DIGITS,
                Spelling.DATE, Spelling.DIGITS);

        /** How many periods a first call settles by default, and how many finished ones are compared again. */
        public final int recent;
        private final ChronoUnit length;
        private final String examples;
        private final List<Spelling> spellings;

        Unit(ChronoUnit length, int recent, String examples, Spelling... spellings) {
            this.length = length;
            this.recent = recent;
            this.examples = examples;
            this.spellings = List.of(spellings);
        }

        /** Reads what {@link #toString} has written. */
        public static Unit parse(String text) {
            return valueOf(text.toUpperCase(Locale.ROOT));
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private enum Spelling {
        DATE(LocalDate::toString),
        DIGITS(day -> day.toString().replace("-", "")),
        MONTH(day -> day.toString().substring(0, "2026-06".length())),
        MONTH_DIGITS(day -> MONTH.format.apply(day).replace("-", "")),
        WEEK(day -> String.format(Locale.ROOT, "%d-W%02d", day.get(IsoFields.WEEK_BASED_YEAR),
                day.get(IsoFields.WEEK_OF_WEEK_BASED_YEAR)));

        private final Function<LocalDate, String> format;

        Spelling(Function<LocalDate, String> format) {
            this.format = format;
        }
    }

    /** The days that a name stands for. */
    public record Days(LocalDate first, Unit unit) {
        public LocalDate last() {
            return first.plus(1, unit.length).minusDays(1);
        }
    }

    private static final int FIRST_YEAR = 2000;
    private static final Duration YEAR = Duration.ofDays(366);
    private static final Pattern ANY_MONTH = Pattern.compile("(\\d{4})[-/._]?(\\d\\d?)");
    private static final Pattern ANY_WEEK = Pattern.compile("(\\d{4})[-/._]?[Ww](\\d\\d?)");
    private static final Pattern ANY_DAY =
            Pattern.compile("(\\d{4})(?:[-/._](\\d\\d?)[-/._](\\d\\d?)|(\\d\\d)(\\d\\d))");

    public final Unit unit;
    public final String first;
    public final ZoneId zone;
    public final Duration delay;
    public final LocalDate firstDay;
    private final Spelling spelling;

    public Calendar(Unit unit, String first, String zone, Duration delay) {
        Days days = daysOf(Objects.requireNonNull(first, "a calendar needs its first period"));
        spelling = days == null ? null : findSpelling(unit, days.first, first);
        if (spelling == null) {
            throw new IllegalArgumentException("invalid first period \"" + first + "\": write a " + unit + " like "
                    + unit.examples);
        }
        firstDay = days.first;
        if (firstDay.getYear() < FIRST_YEAR) {
            throw new IllegalArgumentException("invalid first period \"" + first + "\": it is before " + FIRST_YEAR);
        }
        this.unit = unit;
        this.first = first;
        this.zone = zoneOf(zone);
        this.delay = checkDuration("delay", delay);
    }

    /** Returns the spelling that gives a period with this first day that name, or null. */
    private static Spelling findSpelling(Unit unit, LocalDate day, String name) {
        if (unit == Unit.MONTH && day.getDayOfMonth() != 1) {
            return null;
        }
        for (Spelling spelling : unit.spellings) {
            if (spelling.format.apply(day).equals(name)) {
                return spelling;
            }
        }
        return null;
    }

    public static ZoneId zoneOf(String name) {
        boolean isRegion = ZoneId.getAvailableZoneIds().contains(name) && name.contains("/");
        if (!isRegion && !"UTC".equals(name)) {
            throw new IllegalArgumentException("invalid zone \"" + name + "\": use UTC, or a region's name such as "
                    + "Asia/Seoul");
        }
        return ZoneId.of(name);
    }

    public static Duration checkDuration(String name, Duration duration) {
        if (duration.isNegative() || duration.compareTo(YEAR) > 0) {
            throw new IllegalArgumentException("invalid " + name + " " + duration + ": it must be from 0 to 366 days");
        }
        return duration;
    }

    /** Throws if the first period is far ahead. A mistyped year would otherwise settle nothing, and raise no alarm. */
    public void requireNear(Instant now) {
        if (period(0).start().toInstant().isAfter(now.plus(YEAR))) {
            throw new IllegalArgumentException("invalid first period \"" + first + "\": it is more than 366 days in "
                    + "the future");
        }
    }

    public PeriodSpan period(long number) {
        LocalDate day = firstDay.plus(number, unit.length);
        LocalDate dayAfter = day.plus(1, unit.length);
        return new PeriodSpan(spelling.format.apply(day), day.atStartOfDay(zone), dayAfter.atStartOfDay(zone));
    }

    /** A period of an earlier calendar is followed by this one's first. */
    public PeriodSpan following(PeriodSpan period) {
        Long number = numberOf(period.name());
        return period(number == null ? 0 : number + 1);
    }

    /** Returns the periods that have ended at least the delay ago, oldest first. */
    public Stream<PeriodSpan> due(Instant now) {
        LocalDate today = LocalDate.ofInstant(now.minus(delay), zone);
        return LongStream.range(0, unit.length.between(firstDay, today)).mapToObj(this::period);
    }

    /** Returns the period's number, which is negative before the first. It is null for a name of another spelling. */
    public Long numberOf(String name) {
        Days days = daysOf(name);
        if (days == null) {
            return null;
        }
        long number = unit.length.between(firstDay, days.first);
        return period(number).name().equals(name) ? number : null;
    }

    /** Reads the usual spellings of a month, an ISO week and a day. Returns null for any other name. */
    public static Days daysOf(String name) {
        Matcher month = ANY_MONTH.matcher(name);
        Matcher week = ANY_WEEK.matcher(name);
        Matcher day = ANY_DAY.matcher(name);
        try {
            if (month.matches()) {
                return new Days(LocalDate.of(number(month, 1), number(month, 2), 1), Unit.MONTH);
            }
            if (week.matches()) {
                LocalDate inFirstWeek = LocalDate.of(number(week, 1), 1, 4); // The first week has January 4.
                LocalDate firstMonday = inFirstWeek.plusDays(1 - inFirstWeek.getDayOfWeek().getValue());
                return new Days(firstMonday.plusWeeks(number(week, 2) - 1), Unit.WEEK);
            }
            if (day.matches()) {
                int monthGroup = day.group(2) != null ? 2 : 4; // The name has separators, or it has none.
                LocalDate date = LocalDate.of(number(day, 1), number(day, monthGroup), number(day, monthGroup + 1));
                return new Days(date, Unit.DAY);
            }
            return null;
        } catch (DateTimeException noSuchDate) {
            return null;
        }
    }

    private static int number(Matcher found, int group) {
        return Integer.parseInt(found.group(group));
    }
}
