package leasehold.internal.job.period;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import leasehold.internal.link.Wire;

/** The sums that a finished period publishes, as schemas/period.json describes them. Thread-safe. */
final class Totals {
    private static final int TOTALS_MAX = 50;
    private static final int NAME_BYTES = 100;
    private static final int CHARACTERS_MAX = 100;

    private final Map<String, Callable<? extends Number>> sums = new LinkedHashMap<>();

    synchronized void add(String name, Callable<? extends Number> sum) {
        Wire.checkRange("the number of a job's totals", sums.size() + 1, 1, TOTALS_MAX);
        if (sums.putIfAbsent(Wire.checkName(name, NAME_BYTES), Objects.requireNonNull(sum)) != null) {
            throw new IllegalStateException("the job has two totals named '" + name + "'; give each its own name");
        }
    }

    synchronized Map<String, BigDecimal> compute() throws Exception {
        Map<String, BigDecimal> totals = new LinkedHashMap<>();
        for (String name : sums.keySet()) {
            totals.put(name, toDecimal(name, sums.get(name).call()));
        }
        return totals;
    }

    /** Null, which is the sum of no rows in SQL, counts as 0. */
    private static BigDecimal toDecimal(String name, Number sum) {
        if (sum == null) {
            return BigDecimal.ZERO;
        }
        boolean isExact =
                sum instanceof BigDecimal || sum instanceof BigInteger || sum instanceof Long || sum instanceof Integer;
        if (!isExact) {
            throw new IllegalArgumentException("the total '" + name + "' must be a BigDecimal, BigInteger, Long or "
                    + "Integer, not a " + sum.getClass().getSimpleName());
        }
        var total = new BigDecimal(sum.toString());
        Wire.checkRange("the length of the total '" + name + "'", total.toPlainString().length(), 1, CHARACTERS_MAX);
        return total;
    }
}
