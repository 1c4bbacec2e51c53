package leasehold.internal.job.period;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import leasehold.internal.link.Wire;

/** The sums that a finished period publishes, as schemas/period.json describes them. Thread-safe. */
public final class Totals {
    private static final int MOST = 50;
    private static final int NAME_BYTES = 100;
    private static final int DIGITS = 100;

    private final Map<String, Callable<? extends Number>> sums = new LinkedHashMap<>();

    public synchronized void add(String name, Callable<? extends Number> sum) {
        Wire.checkRange("the number of a job's totals", sums.size() + 1, 1, MOST);
        if (sums.putIfAbsent(Wire.checkName(name, NAME_BYTES), Objects.requireNonNull(sum)) != null) {
            throw new IllegalStateException("the job has two totals named '" + name + "'; give each its own name");
        }
    }

    public synchronized boolean isEmpty() {
        return sums.isEmpty();
    }

    /** As decimal text. */
    public synchronized Map<String, String> compute() throws Exception {
        Map<String, String> totals = new LinkedHashMap<>();
        for (String name : sums.keySet()) {
            totals.put(name, textOf(name, sums.get(name).call()));
        }
        return totals;
    }

    /** Null, the sum of no rows in SQL, is 0. */
    private static String textOf(String name, Number sum) {
        if (!(sum == null || sum instanceof BigDecimal || sum instanceof BigInteger || sum instanceof Long
                || sum instanceof Integer)) {
            throw new IllegalArgumentException("the total '" + name + "' must be a BigDecimal, BigInteger, Long or "
                    + "Integer, not a " + sum.getClass().getSimpleName());
        }
        String text = new BigDecimal(Objects.toString(sum, "0")).toPlainString();
        Wire.checkRange("the length of the total '" + name + "'", text.length(), 1, DIGITS);
        return text;
    }
}
