package leasehold.internal.job.seal;

import java.math.BigDecimal;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;

/** The smallest amount that each currency of ISO 4217 can pay. rules/seals.txt has the rules. */
public final class MinorUnits {
    /** The number of decimals of each currency. The JDK's own table differs between its versions. */
    static final Map<String, Integer> DECIMALS = new HashMap<>();

    static {
        define(SealFaults.CURRENCIES + " " + SealFaults.AMBIGUOUS_CURRENCIES, 2);
        define("BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF", 0);
        define("BHD IQD JOD KWD LYD OMR TND", 3);
    }

    private MinorUnits() {}

    /** Tells whether the amount has a fraction of the currency's minor unit. An unknown currency has none. */
    public static boolean hasFraction(BigDecimal amount, String currency) {
        Integer decimals = DECIMALS.get(currency.toUpperCase(Locale.ROOT));
        return decimals != null && amount.stripTrailingZeros().scale() > decimals;
    }

    public static int decimalsOf(String currency, int ifUnknown) {
        return DECIMALS.getOrDefault(currency.toUpperCase(Locale.ROOT), ifUnknown);
    }

    /** Shows the currency's decimals, and more if the amount has more. rules/approvals.txt has examples. */
    public static String format(BigDecimal amount, String currency) {
        int decimals = Math.max(decimalsOf(currency, 0), amount.stripTrailingZeros().scale());
        return String.format(Locale.ROOT, "%,." + decimals + "f %s", amount, currency).strip();
    }

    private static void define(String codes, int decimals) {
        for (String code : codes.split("\\s+")) {
            DECIMALS.put(code, decimals);
        }
    }
}
