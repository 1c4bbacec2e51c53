package leasehold;

import java.math.BigDecimal;
import java.sql.Types;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.Snapshot.Column;

/** A column of amounts that a job leaves as it is, and so may compute from. A constraint may refuse some changes. */
record Input(String table, Column column, List<Change> changes) {
    /** An operation on the column, and the one that undoes it exactly. */
    record Change(String operation, String inverse) {}

    private static final Pattern NO_AMOUNT = Pattern.compile("(?:.*_)?(?:id|no|seq|idx|key|at|time|ms|version|fence"
            + "|code|cd|type|kind|status|state|year|month|day|date|period|order)");
    /** Such a column is no flag, even if the test's data has only 0 and 1. */
    private static final Pattern AMOUNT = Pattern.compile("(?!is_|has_|use_)(?:.*_)?(?:rate|ratio|pct|percent"
            + "|percentage|bps|fee|amount|amt|price|cost|share|commission|quantity|qty|points|factor)");
    private static final Set<Integer> FLOATS = Set.of(Types.REAL, Types.FLOAT, Types.DOUBLE);
    private static final Set<Integer> DECIMALS = Set.of(Types.NUMERIC, Types.DECIMAL);
    /** A step is this part of the greatest value, so that rounding does not hide it. */
    private static final BigDecimal PART = BigDecimal.valueOf(8);

    /** Null for a key, a flag or a code. */
    static Input of(String table, Column column, Set<String> values) {
        if (values.isEmpty() || !Comparison.NUMBERS.contains(column.type())
                || NO_AMOUNT.matcher(column.name()).matches()) {
            return null;
        }
        if (FLOATS.contains(column.type())) {
            return new Input(table, column, List.of(new Change("* 0.5", "* 2"), new Change("* 2", "* 0.5")));
        }
        if (!DECIMALS.contains(column.type()) && Set.of("0", "1").containsAll(values)
                && !AMOUNT.matcher(column.name()).matches()
                || !values.stream().allMatch(value -> value.matches("-?[\\d.]+(E[-+]?\\d+)?"))) {
            return null;
        }
        List<BigDecimal> numbers = values.stream().map(value -> new BigDecimal(value).abs()).toList();
        int scale = numbers.stream().mapToInt(BigDecimal::scale).reduce(0, Math::max);
        BigDecimal unit = BigDecimal.ONE.movePointLeft(scale);
        BigDecimal step = numbers.stream().max(Comparator.naturalOrder()).orElseThrow()
                .divideToIntegralValue(unit.multiply(PART)).multiply(unit).max(unit);
        return new Input(table, column, Stream.of(step, unit).map(one -> one.stripTrailingZeros().toPlainString())
                .distinct().flatMap(one -> Stream.of(new Change("+ " + one, "- " + one),
                        new Change("- " + one, "+ " + one))).toList());
    }

    @Override
    public String toString() {
        return table + "." + column.name();
    }
}
