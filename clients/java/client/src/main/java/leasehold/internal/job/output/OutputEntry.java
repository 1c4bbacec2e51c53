package leasehold.internal.job.output;

import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import leasehold.internal.jdbc.ColumnTime;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.text.Say;

/**
 * The rows that an entry of a job's declared output stands for, as tests/clients/rules/outputs.txt decides.
 *
 * @param column the one that holds the period's name, or null
 * @param values the name of each parameter of the condition
 */
public record OutputEntry(String table, String column, String condition, List<String> values) {
    private static final Pattern NAME = Pattern.compile("[\\p{L}_][\\p{L}\\p{N}_$]*|\"[^\"`]+\"|`[^\"`]+`");
    private static final String PATH = "(?:(?:%1$s)\\.){0,2}(?:%1$s)".formatted(NAME);
    private static final Pattern ENTRY =
            Pattern.compile("(?is)(%1$s)(?:\\s+WHERE\\s+(\\S.*)|\\s+REFERENCES\\s+(%1$s))?".formatted(PATH));
    private static final Pattern QUALIFIER = Pattern.compile("(" + NAME + ")\\.");
    private static final List<String> VALUES =
            List.of("period", "year", "month", "day", "first_day", "last_day", "start", "end");
    private static final Pattern QUOTED_OR_VALUE =
            Pattern.compile("'[^']*'|\"[^\"]*\"|`[^`]*`|(?<![:\\w\\]]):(" + String.join("|", VALUES) + ")\\b");

    /** Each may refer to those before it. The quote is that of the server's names. */
    public static List<OutputEntry> parse(List<String> entries, String quote) {
        List<OutputEntry> parsed = new ArrayList<>();
        entries.forEach(entry -> parsed.add(parse(entry, parsed, quote)));
        return parsed;
    }

    private static OutputEntry parse(String entry, List<OutputEntry> earlier, String quote) {
        Matcher parts = ENTRY.matcher(entry);
        if (!parts.matches()) {
            throw invalid(entry);
        }
        List<String> names = namesIn(parts.group(1), quote);
        List<String> values = new ArrayList<>();
        String condition = parts.group(2) == null ? null : "(" + mark(parts.group(2), values) + "\n)";
        if (!values.isEmpty()) {
            return new OutputEntry(String.join(".", names), null, condition, values);
        }
        if (names.size() == 1) {
            throw invalid(entry);
        }
        String column = String.join(".", names);
        if (parts.group(3) == null) {
            return new OutputEntry(tableOf(names), column, column + " = ?" + (condition == null ? "" : " AND " + condition),
                    List.of("period"));
        }
        List<String> key = namesIn(parts.group(3), quote);
        OutputEntry parents = rowsIn(earlier, tableOf(key));
        if (parents.values.isEmpty()) {
            throw new IllegalArgumentException(Say.OUTPUT_WITHOUT_PARENT.of('"' + entry + '"'));
        }
        return new OutputEntry(tableOf(names), null, column + " IN (SELECT " + String.join(".", key) + " FROM "
                + parents.table + " WHERE " + parents.condition + ")", parents.values);
    }

    /** The period's rows in the table of {@code kept}. Its column is an expression, which is null for a free row. */
    public static OutputEntry ofKept(List<String> entries, String kept, String quote) {
        Matcher parts = ENTRY.matcher(kept);
        OutputEntry rows = !parts.matches() || parts.group(3) != null ? null
                : rowsIn(parse(entries, quote), String.join(".", namesIn(parts.group(1), quote)));
        if (rows == null || rows.values.isEmpty()) {
            throw new IllegalArgumentException(Say.KEEP_INVALID.of('"' + kept + '"'));
        }
        String isKept = parts.group(2) == null ? "1" : "CASE WHEN (" + parts.group(2) + "\n) THEN 1 END";
        return new OutputEntry(rows.table, isKept, rows.condition, rows.values);
    }

    /** The rows of all entries of a table, which has no schema and is in lower case. */
    public static OutputEntry rowsOf(List<OutputEntry> entries, String table) {
        return rowsIn(entries, entries.stream().map(OutputEntry::table).filter(one -> TableUsage.bare(one).equals(table))
                .findFirst().orElseThrow());
    }

    /** The table by which the columns are qualified, or else the first one. */
    public static String tableIn(List<String> entries, String columns) {
        List<String> named = QUALIFIER.matcher(columns).results().map(found -> TableUsage.bare(found.group(1))).toList();
        List<String> tables = parse(entries, "").stream().map(entry -> TableUsage.bare(entry.table)).toList();
        return tables.stream().filter(named::contains).findFirst().orElse(tables.get(0));
    }

    /** Whether it is a column's name, and no other SQL. */
    public static boolean isColumn(String text) {
        return text.matches(PATH);
    }

    /** A column gets each server's own quotes. */
    public static String expressionOf(String text, String quote) {
        return isColumn(text) ? String.join(".", namesIn(text, quote)) : text;
    }

    /** Throws unless each is valid for a job with such a calendar. */
    public static void check(List<String> entries, List<String> kept, boolean hasCalendar, boolean hasColumnZone) {
        List<OutputEntry> parsed = parse(entries, "\"");
        for (int at = 0; at < entries.size(); at++) {
            List<String> used = parsed.get(at).values;
            String problem = !hasCalendar && !used.stream().allMatch("period"::equals)
                    ? "without a calendar, a period has only :period"
                    : !hasColumnZone && (used.contains("start") || used.contains("end"))
                    ? ":start and :end need the zone of their column, as the calendar's columnZone" : null;
            if (problem != null) {
                throw new IllegalArgumentException("invalid output \"" + entries.get(at) + "\": " + problem);
            }
        }
        kept.forEach(one -> ofKept(entries, one, "\""));
    }

    /** Days are those of the calendar's zone, which the name has. Times are in the column zone. */
    public List<Object> parameters(PeriodSpan period) {
        return values.stream().map(name -> name.equals("period") ? period.name() : valueOf(name, period)).toList();
    }

    private static Object valueOf(String name, PeriodSpan period) {
        LocalDate first = Calendar.read(period.name()).first();
        long days = Duration.between(period.start(), period.end()).plusHours(12).toDays();
        return switch (name) {
            case "year" -> first.getYear();
            case "month" -> first.getMonthValue();
            case "day" -> first.getDayOfMonth();
            case "first_day" -> first.toString();
            case "last_day" -> first.plusDays(days - 1).toString();
            default -> new ColumnTime(name.equals("start") ? period.start() : period.end());
        };
    }

    /** Those of all entries of that table. It has no values if there is none. */
    private static OutputEntry rowsIn(List<OutputEntry> entries, String table) {
        List<OutputEntry> own = entries.stream().filter(one -> TableUsage.bare(one.table).equals(TableUsage.bare(table))).toList();
        return new OutputEntry(table, null,
                own.stream().map(one -> "(" + one.condition + ")").collect(Collectors.joining(" OR ")),
                own.stream().flatMap(one -> one.values.stream()).toList());
    }

    private static String mark(String condition, List<String> values) {
        return QUOTED_OR_VALUE.matcher(condition).replaceAll(found -> {
            if (found.group(1) == null) {
                return Matcher.quoteReplacement(found.group());
            }
            values.add(found.group(1));
            return "?";
        });
    }

    private static List<String> namesIn(String path, String quote) {
        return NAME.matcher(path).results().map(MatchResult::group).map(name -> name.replaceAll("[\"`]", quote))
                .toList();
    }

    private static String tableOf(List<String> column) {
        return String.join(".", column.subList(0, column.size() - 1));
    }

    private static IllegalArgumentException invalid(String entry) {
        return new IllegalArgumentException(Say.OUTPUT_INVALID.of('"' + entry + '"', String.join(", :", VALUES)));
    }
}
