package leasehold.internal.job.output;

import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.internal.jdbc.ColumnTime;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.text.Messages;

/**
 * The rows that an entry of a job's declared output stands for, as tests/clients/rules/outputs.txt decides.
 *
 * @param column the column that holds the period's name, or null
 * @param values the name of each parameter of the condition
 */
public record OutputEntry(String table, String column, String condition, List<String> values) {
    private static final Pattern NAME = Pattern.compile("[\\p{L}_][\\p{L}\\p{N}_$]*|\"[^\"`]+\"|`[^\"`]+`");
    private static final String PATH = "(?:(?:%1$s)\\.){0,2}(?:%1$s)".formatted(NAME);
    private static final Pattern ENTRY = Pattern.compile(
            "(?is)(?<path>%1$s)(?:\\s+WHERE\\s+(?<where>\\S.*)|\\s+REFERENCES\\s+(?<parent>%1$s))?".formatted(PATH));
    private static final Pattern QUALIFIER = Pattern.compile("(" + NAME + ")\\.");
    private static final List<String> VALUES =
            List.of("period", "year", "month", "day", "first_day", "last_day", "start", "end");
    private static final Pattern QUOTED_OR_VALUE =
            Pattern.compile("'[^']*'|\"[^\"]*\"|`[^`]*`|(?<![:\\w\\]]):(" + String.join("|", VALUES) + ")\\b");

    /** Parses the entries, each of which may refer to those before it. The quote is the server's for names. */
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
        List<String> names = namesIn(parts.group("path"), quote);
        String path = String.join(".", names);
        List<String> values = new ArrayList<>();
        String where = parts.group("where");
        String condition = where == null ? null : "(" + replaceValues(where, values) + "\n)";
        if (!values.isEmpty()) { // The entry is like: payout WHERE year = :year
            return new OutputEntry(path, null, condition, values);
        }
        if (names.size() == 1) {
            throw invalid(entry);
        }
        if (parts.group("parent") == null) { // The entry is like: payout.period
            String further = condition == null ? "" : " AND " + condition;
            return new OutputEntry(tableOf(names), path, path + " = ?" + further, List.of("period"));
        }
        // The entry is like: line.payout_id REFERENCES payout.id
        List<String> key = namesIn(parts.group("parent"), quote);
        OutputEntry parents = rowsIn(earlier, tableOf(key));
        if (parents.values.isEmpty()) {
            throw new IllegalArgumentException(Messages.OUTPUT_WITHOUT_PARENT.of('"' + entry + '"'));
        }
        String keys = "SELECT " + String.join(".", key) + " FROM " + parents.table + " WHERE " + parents.condition;
        return new OutputEntry(tableOf(names), null, path + " IN (" + keys + ")", parents.values);
    }

    /**
     * Returns the period's rows in the table that an entry of {@code keep} names. The result's column is an expression,
     * which is null for a row that may be discarded.
     */
    static OutputEntry ofKept(List<String> entries, String kept, String quote) {
        Matcher parts = ENTRY.matcher(kept);
        if (parts.matches() && parts.group("parent") == null) {
            String table = String.join(".", namesIn(parts.group("path"), quote));
            OutputEntry rows = rowsIn(parse(entries, quote), table);
            if (!rows.values.isEmpty()) {
                String where = parts.group("where");
                String isKept = where == null ? "1" : "CASE WHEN (" + where + "\n) THEN 1 END";
                return new OutputEntry(rows.table, isKept, rows.condition, rows.values);
            }
        }
        throw new IllegalArgumentException(Messages.KEEP_INVALID.of('"' + kept + '"'));
    }

    /** Returns the rows of all entries of a table, whose name is given without a schema and in lower case. */
    static OutputEntry rowsOf(List<OutputEntry> entries, String bareTable) {
        OutputEntry first = entries.stream().filter(entry -> entry.bareTable().equals(bareTable)).findFirst()
                .orElseThrow();
        return rowsIn(entries, first.table);
    }

    String bareTable() {
        return TableUsage.bareName(table);
    }

    /** Returns the table of the output by which the columns are qualified, or else its first table. */
    public static String tableIn(List<String> entries, String columns) {
        List<String> qualifiers =
                QUALIFIER.matcher(columns).results().map(found -> TableUsage.bareName(found.group(1))).toList();
        List<String> tables = parse(entries, "").stream().map(OutputEntry::bareTable).toList();
        return tables.stream().filter(qualifiers::contains).findFirst().orElse(tables.get(0));
    }

    /** Tells whether the text is a column's name, and no other SQL. */
    public static boolean isColumn(String text) {
        return text.matches(PATH);
    }

    /** Gives a column's name the server's own quotes. Any other SQL stays as it is. */
    public static String expressionOf(String text, String quote) {
        return isColumn(text) ? String.join(".", namesIn(text, quote)) : text;
    }

    /** Throws unless each entry of {@code output} and {@code keep} is valid for a job with such a calendar. */
    public static void check(List<String> entries, List<String> kept, boolean hasCalendar, boolean hasColumnZone) {
        List<OutputEntry> parsed = parse(entries, "\"");
        for (int index = 0; index < entries.size(); index++) {
            List<String> used = parsed.get(index).values;
            String invalid = "invalid output \"" + entries.get(index) + "\": ";
            if (!hasCalendar && !used.stream().allMatch("period"::equals)) {
                throw new IllegalArgumentException(invalid + "without a calendar, a period has only :period");
            }
            if (!hasColumnZone && (used.contains("start") || used.contains("end"))) {
                throw new IllegalArgumentException(
                        invalid + ":start and :end need the zone of their column, as the calendar's columnZone");
            }
        }
        kept.forEach(entry -> ofKept(entries, entry, "\""));
    }

    /** Returns the condition's parameters. Days are in the calendar's zone, and times are in the column's zone. */
    public List<Object> parameters(PeriodSpan period) {
        return values.stream().map(name -> name.equals("period") ? period.name() : valueOf(name, period)).toList();
    }

    private static Object valueOf(String name, PeriodSpan period) {
        LocalDate first = Calendar.daysOf(period.name()).first();
        // The length is rounded, because a change of the clocks makes a day shorter or longer.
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

    /** Joins the conditions of all entries of that table. The result has no values if there is no such entry. */
    private static OutputEntry rowsIn(List<OutputEntry> entries, String table) {
        var condition = new StringJoiner(" OR ");
        List<String> values = new ArrayList<>();
        for (OutputEntry entry : entries) {
            if (entry.bareTable().equals(TableUsage.bareName(table))) {
                condition.add("(" + entry.condition + ")");
                values.addAll(entry.values);
            }
        }
        return new OutputEntry(table, null, condition.toString(), values);
    }

    /** Replaces each value outside quotes, such as :year, by a question mark, and adds its name to the list. */
    private static String replaceValues(String condition, List<String> values) {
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
        return new IllegalArgumentException(Messages.OUTPUT_INVALID.of('"' + entry + '"', String.join(", :", VALUES)));
    }
}
