package leasehold;

import java.sql.Types;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.Snapshot.Column;
import leasehold.Snapshot.Contents;
import leasehold.internal.link.Wire;

/** Compares snapshots. Of a column that differs by itself, it compares only whether a value is null. */
final class Comparison {
    /** The rows of one table that only one side has. */
    record Difference(String table, int expectedCount, int count, List<String> missing, List<String> extra) {
        private static final int SHOWN = 3;

        @Override
        public String toString() {
            return "The table " + table + " has " + count + " rows" + (count == expectedCount ? ", but other values."
                    : " instead of " + expectedCount + ".") + show("expected", missing) + show("found", extra);
        }

        private static String show(String side, List<String> rows) {
            return rows.stream().limit(SHOWN).map(row -> "\n  " + side + ": " + row).collect(Collectors.joining())
                    + (rows.size() > SHOWN ? "\n  and " + (rows.size() - SHOWN) + " more" : "");
        }
    }

    private static final int VALUE_CHARACTERS = 60;
    static final Set<Integer> NUMBERS = Set.of(Types.TINYINT, Types.SMALLINT, Types.INTEGER, Types.BIGINT,
            Types.NUMERIC, Types.DECIMAL, Types.REAL, Types.FLOAT, Types.DOUBLE);
    private static final Set<Integer> TIMES = Set.of(Types.TIMESTAMP, Types.TIMESTAMP_WITH_TIMEZONE);
    /** Any other number that differs between undisturbed runs may be an amount. */
    private static final Pattern NO_AMOUNT = Pattern.compile(".*(?:id|fence)|(?:.*_)?(?:no|seq|sn|idx|key|at|dt|ts"
            + "|time|timestamp|date|created|updated|ms|millis|nanos|seconds|duration|elapsed)");
    /** JPA counts every update there, also those of a discard. */
    private static final Set<String> LOCK_COUNTERS = Set.of("version", "lock_version", "row_version");

    /** Each as {@code table.column}. */
    final Set<String> varying = new TreeSet<>();
    private final Set<String> ignored;

    /** It ignores the named tables, and columns named {@code table.column}. */
    Comparison(Set<String> ignored) {
        this.ignored = ignored;
    }

    /** The column is named {@code table.column}. */
    boolean compares(String table, String column) {
        return !ignored.contains(table) && !ignored.contains(column) && !varying.contains(column);
    }

    /** Null if every ignored name exists. */
    String findUnknown(Snapshot snapshot) {
        Set<String> unknown = new TreeSet<>(ignored);
        snapshot.tables().forEach((table, contents) -> {
            unknown.remove(table);
            contents.columns().forEach(column -> unknown.remove(table + "." + column.name()));
        });
        return unknown.isEmpty() ? null : String.join(", ", unknown);
    }

    /**
     * Finds the columns that differ by themselves, from the tables after a reset and after two undisturbed runs. A
     * generated id counts even if both runs agree, because a rollback uses up ids.
     */
    void learn(Snapshot reset, Snapshot first, Snapshot second, Map<String, String> references) {
        first.tables().forEach((table, contents) -> {
            Contents before = reset.tables().get(table);
            for (int i = 0; i < contents.columns().size(); i++) {
                Column column = contents.columns().get(i);
                String name = table + "." + column.name();
                Map<String, Long> values = valuesOf(contents, i);
                boolean isWritten = !values.equals(valuesOf(before, i));
                boolean differs = !values.equals(valuesOf(second.tables().get(table), i));
                boolean mayBeAmount = NUMBERS.contains(column.type()) && !column.isGenerated()
                        && !references.containsKey(name) && !NO_AMOUNT.matcher(column.name()).matches();
                if (differs && !mayBeAmount || isWritten && (column.isGenerated()
                        || LOCK_COUNTERS.contains(column.name()) || isClock(column, values.keySet()))) {
                    varying.add(name);
                }
            }
        });
        for (int size = 0; size < varying.size();) {
            size = varying.size();
            references.keySet().stream().filter(from -> varying.contains(references.get(from))).forEach(varying::add);
        }
    }

    List<Difference> compare(Snapshot expected, Snapshot found) {
        List<Difference> differences = new ArrayList<>();
        for (String table : expected.tables().keySet()) {
            Contents one = expected.tables().get(table);
            Contents other = found.tables().get(table);
            Map<List<String>, Integer> surplus = new HashMap<>();
            mask(table, other).forEach(row -> surplus.merge(row, 1, Integer::sum));
            mask(table, one).forEach(row -> surplus.merge(row, -1, Integer::sum));
            if (!ignored.contains(table) && surplus.values().stream().anyMatch(count -> count != 0)) {
                differences.add(new Difference(table, one.rows().size(), other.rows().size(),
                        describe(table, one, surplus, -1), describe(table, other, surplus, 1)));
            }
        }
        return differences;
    }

    private Stream<List<String>> mask(String table, Contents contents) {
        List<String> names = contents.columns().stream().map(column -> table + "." + column.name()).toList();
        return contents.rows().stream().map(row -> IntStream.range(0, names.size())
                .mapToObj(i -> ignored.contains(names.get(i)) || varying.contains(names.get(i)) && row.get(i) != null
                        ? "*" : row.get(i)).toList());
    }

    /** In the table's own order. */
    private List<String> describe(String table, Contents contents, Map<List<String>, Integer> surplus, int sign) {
        Map<List<String>, Integer> left = new HashMap<>(surplus);
        return mask(table, contents).filter(row -> sign * left.merge(row, -sign, Integer::sum) >= 0)
                .map(row -> IntStream.range(0, row.size()).mapToObj(i -> contents.columns().get(i).name() + "="
                        + Wire.reason(Objects.toString(row.get(i)), VALUE_CHARACTERS))
                        .collect(Collectors.joining(", "))).toList();
    }

    static Map<String, Long> valuesOf(Contents contents, int column) {
        return contents.rows().stream().map(row -> row.get(column)).filter(Objects::nonNull)
                .collect(Collectors.groupingBy(value -> value, Collectors.counting()));
    }

    /** Today, in any zone. Two runs may agree on it only because it is coarse. */
    private static boolean isClock(Column column, Set<String> values) {
        LocalDate today = LocalDate.now();
        return TIMES.contains(column.type()) && today.minusDays(1).datesUntil(today.plusDays(2))
                .anyMatch(day -> values.stream().anyMatch(value -> value.startsWith(day.toString())));
    }
}
