package leasehold.internal.job.seal;

import static leasehold.internal.job.seal.SealedRows.FROM_ROWS;

import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * Finds why a sealed list cannot be sent, as tests/clients/rules/seals.txt says. Each method describes the first fault
 * that it finds, in words that follow the name of the run, or returns null.
 */
public final class SealFaults {
    /** These codes of ISO 4217 are unlikely to mean anything but a currency. */
    public static final String CURRENCIES = """
            AED AFN ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BRL BSD BTN BWP BYN BZD CAD CDF CHF CLP
            CNY CRC CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR
            ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MDL MGA MMK
            MNT MRU MUR MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PGK PKR PLN PYG QAR RSD RWF SAR SBD SCR
            SDG SEK SGD SHP SRD SSP STN SYP SZL THB TJS TMT TND TTD TWD TZS UAH UGX USD UYU UZS VES VND VUV WST XAF
            XCD XCG XOF XPF YER ZAR ZMW ZWG""";
    /** These codes are also words, names or countries, so two of them alone do not prove that currencies are mixed. */
    public static final String AMBIGUOUS_CURRENCIES =
            "ALL AMD BOB COP CUP GEL MAD MKD MOP PEN PHP RON RUB SLE SOS SVC TOP TRY";
    private static final int PAYEE_BYTES = 200;
    private static final int AMOUNT_CHARACTERS = 50;
    private static final int CURRENCIES_MAX = 50;
    private static final String CURRENCY_COLUMN = "(.*_)?(currency|ccy)_?(code|cd|id)?|(.*_)?curr_(code|cd)|통화(코드)?";
    private static final Pattern AMOUNT = Pattern.compile("-?[0-9]{1,30}(\\.[0-9]+)?");
    private static final Pattern PAYEE = Pattern.compile("(?! )[^\\x00-\\x1f\\x7f-\\x9f]+(?<! )");
    private static final String IS_FAULTY = " HAVING min(sealed_payee) IS NULL OR sum(listed) <> 1 "
            + "OR count(sealed_amount) = 0 OR length(min(sealed_payee)) NOT BETWEEN 1 AND " + PAYEE_BYTES
            + " OR length(min(sealed_payee)) <> length(rtrim(min(sealed_payee))) "
            + "OR length(min(sealed_amount)) > " + AMOUNT_CHARACTERS + " LIMIT 1";
    /** This selects an amount whose text is off by half a cent, and by more than the 24 bits of a FLOAT explain. */
    private static final String HAS_LOST_DIGITS =
            " WHERE ABS(sealed_value - sealed_amount) > GREATEST(0.005, ABS(sealed_value) / POW(2, 24)) LIMIT 1";

    private final SealedRows sealed;
    private final AmountFormula formula;
    /** The SQL of each column that the amount reads, by its name in lower case. */
    private final Map<String, String> amountColumns = new TreeMap<>();

    private SealFaults(SealedRows sealed) {
        this.sealed = sealed;
        formula = new AmountFormula(sealed.amount);
    }

    public static String find(SealedRows sealed) throws SQLException {
        var faults = new SealFaults(sealed);
        String fault = faults.findInCurrencies();
        if (fault == null) {
            fault = faults.findLostDigits();
        }
        if (fault == null) {
            fault = OutputEntry.isColumn(sealed.amount) ? faults.findInList() : faults.findInFormula();
        }
        return fault;
    }

    /**
     * Finds an amount that no bank can pay as it is meant. A list without another fault is checked when it is made.
     *
     * @param exempt the job's option, which names a currency's column if the amounts are converted already
     */
    public static String findUnpayable(SealedRows sealed, Set<String> exempt) throws SQLException {
        var faults = new SealFaults(sealed);
        if (sealed.currency != null) {
            return faults.findFraction();
        }
        return sealed.isAggregate() ? faults.findUnsealedCurrency(exempt) : null;
    }

    private String findUnsealedCurrency(Set<String> exempt) throws SQLException {
        for (String column : sealed.readColumnNames()) {
            String name = column.toLowerCase(Locale.ROOT);
            if (!name.matches(CURRENCY_COLUMN) || exempt.contains(name) || formula.names().contains(name)) {
                continue;
            }
            String text = sealed.text(sealed.expressionOf('"' + column + '"'));
            Difference found = findDifference("upper(trim(" + text + "))");
            if (found != null) {
                return Messages.CURRENCY_UNSEALED.of(quote(found.lowest), quote(found.highest), found.payee,
                        sealed.table + "." + name);
            }
        }
        return null;
    }

    private String findFraction() throws SQLException {
        var hasFraction = new StringJoiner(" OR ");
        String key = sealed.exact("upper(sealed_payee)"); // PostgreSQL has no LIKE for a loose collation.
        String currencies = "SELECT DISTINCT upper(" + sealed.text(sealed.currency) + ")" + FROM_ROWS;
        for (List<String> row : sealed.select(currencies)) {
            Integer decimals = MinorUnits.DECIMALS.get(row.get(0));
            if (decimals != null) {
                hasFraction.add(key + " LIKE '%/" + row.get(0) + "' AND "
                        + "TRIM(TRAILING '0' FROM sealed_amount) LIKE '%." + "_".repeat(decimals + 1) + "%'");
            }
        }
        if (hasFraction.length() == 0) {
            return null;
        }
        List<String> row = selectFirst("SELECT sealed_amount, sealed_payee FROM (" + sealed.listing() + ") sealed "
                + "WHERE " + hasFraction + " LIMIT 1");
        return row == null ? null : Messages.AMOUNT_FRACTION.of(row.get(0), row.get(1));
    }

    /** Checks the text and the amount of a payee who is in the list {@code count} times. */
    public static String findInEntry(String payee, long count, String amount) {
        if (payee == null || payee.isEmpty()) {
            return Messages.PAYEE_MISSING.of(amount);
        }
        if (!PAYEE.matcher(payee).matches() || Wire.utf8(payee).length > PAYEE_BYTES) {
            return Messages.PAYEE_UNUSABLE.of(quote(payee), PAYEE_BYTES);
        }
        if (count == 0) {
            return Messages.PAYEE_UNLISTED.of(payee);
        }
        if (count > 1) {
            return Messages.PAYEE_REPEATED.of(count, payee);
        }
        if (amount == null) {
            return Messages.AMOUNT_MISSING.of(payee);
        }
        boolean isPlain = AMOUNT.matcher(amount).matches() && amount.length() <= AMOUNT_CHARACTERS;
        return isPlain ? null : Messages.AMOUNT_INVALID.of(quote(amount), payee);
    }

    private String findInFormula() throws SQLException {
        Map<String, String> columns = new TreeMap<>();
        sealed.readColumnNames().forEach(name -> columns.put(name.toLowerCase(Locale.ROOT), name));
        if (formula.takesOnlyOthers(sealed.table, columns.keySet(), new AmountFormula(sealed.payee))) {
            return Messages.AMOUNT_OF_OTHERS.of();
        }
        String fault = findInList();
        if (fault != null || !sealed.isAggregate()) {
            return fault;
        }
        for (String name : formula.names()) {
            if (columns.containsKey(name)) {
                amountColumns.put(name, sealed.expressionOf('"' + columns.get(name) + '"'));
            }
        }
        fault = findMissingTerm();
        if (fault == null) {
            fault = findUngroupedColumn();
        }
        if (fault == null) {
            fault = findMixedCurrencies();
        }
        return fault;
    }

    private String findInCurrencies() throws SQLException {
        if (sealed.currency == null) {
            return null;
        }
        String column = sealed.text(sealed.currency);
        List<List<String>> rows = sealed.select("SELECT min(" + column + "), min(" + sealed.text(sealed.payee) + ")"
                + FROM_ROWS + " GROUP BY " + sealed.exact(column) + " LIMIT " + (CURRENCIES_MAX + 1));
        for (List<String> row : rows) {
            String currency = Objects.toString(row.get(0), "");
            String payee = row.get(1);
            if (!currency.matches("[A-Za-z0-9_]{1,12}")) {
                return Messages.CURRENCY_UNUSABLE.of(quote(currency), payee);
            }
            if (payee != null && !PAYEE.matcher(payee).matches()) {
                return findInEntry(payee, 1, null);
            }
        }
        return rows.size() > CURRENCIES_MAX ? Messages.CURRENCIES_MANY.of(CURRENCIES_MAX) : null;
    }

    /** MySQL writes six digits of a FLOAT. That is right for 12.34, but turns 1234567 into 1234570. */
    private String findLostDigits() throws SQLException {
        if (sealed.readFloatColumns().stream().noneMatch(formula.names()::contains)) {
            return null;
        }
        List<String> row = selectFirst("SELECT CAST(sealed_value AS DECIMAL(65, 2)), sealed_payee, sealed_amount "
                + "FROM (" + sealed.listingWithValues() + ") sealed" + HAS_LOST_DIGITS);
        return row == null ? null : Messages.AMOUNT_ROUNDED.of(row.get(0), row.get(1), row.get(2));
    }

    /** Each payee of the rows must be in the list exactly once, with an amount. */
    private String findInList() throws SQLException {
        String payees = "SELECT sealed.*, 1 AS listed FROM (" + sealed.listing() + ") sealed";
        boolean listsEveryRow = OutputEntry.isColumn(sealed.payee) && OutputEntry.isColumn(sealed.amount);
        if (!listsEveryRow) {
            payees += " UNION ALL SELECT min(" + sealed.key() + "), NULL, 0" + FROM_ROWS + " GROUP BY "
                    + sealed.exact(sealed.key());
        }
        List<String> row = selectFirst("SELECT min(sealed_payee), sum(listed), min(sealed_amount) FROM (" + payees
                + ") payees GROUP BY " + sealed.exact(sealed.text("sealed_payee")) + IS_FAULTY);
        return row == null ? null : findInEntry(row.get(0), Long.parseLong(row.get(1)), row.get(2));
    }

    /**
     * An aggregate silently skips a NULL. So a row must have each term that has no default. If all terms have defaults,
     * it must have at least one of them.
     */
    private String findMissingTerm() throws SQLException {
        List<AmountFormula.Term> terms = formula.terms();
        if (terms.isEmpty()) {
            return null;
        }
        List<AmountFormula.Term> required = terms.stream().filter(term -> !term.isOptional()).toList();
        String isFaulty = required.isEmpty() ? joinIsMissing(terms, " AND ") : joinIsMissing(required, " OR ");
        String payee = sealed.text(sealed.payee);
        List<String> row = selectFirst("SELECT " + payee + FROM_ROWS + " AND (" + isFaulty + ") LIMIT 1");
        return row == null ? null : Messages.TERM_MISSING.of(row.get(0));
    }

    private String joinIsMissing(List<AmountFormula.Term> terms, String operator) {
        return terms.stream().map(term -> isMissing(term.sql())).collect(Collectors.joining(operator));
    }

    /** Returns a condition. A term such as a CASE may be NULL on purpose, so it is missing only if a column is. */
    private String isMissing(String sql) {
        var term = new AmountFormula(sql);
        if (!term.hasCondition()) {
            return "((" + sql + ") IS NULL)";
        }
        String hasNull = term.names().stream()
                .filter(amountColumns::containsKey)
                .map(name -> " OR " + amountColumns.get(name) + " IS NULL")
                .collect(Collectors.joining());
        return "((" + sql + ") IS NULL AND (1 = 0" + hasNull + "))";
    }

    /** MariaDB and a lenient MySQL take a column outside the aggregate from any row, so a payee's rows must agree. */
    private String findUngroupedColumn() throws SQLException {
        for (String name : formula.bareNames().stream().filter(amountColumns::containsKey).toList()) {
            Difference found = findDifference(sealed.text(amountColumns.get(name)));
            if (found != null) {
                return Messages.COLUMN_BARE.of(quote(found.lowest), quote(found.highest), name, found.payee);
            }
        }
        return null;
    }

    /** Looks for currencies in the seal's further columns, which it knows by their names or else by their values. */
    private String findMixedCurrencies() throws SQLException {
        for (String column : sealed.also) {
            Set<String> names = new AmountFormula(column).names();
            if (formula.names().containsAll(names)) {
                continue; // An amount that reads the currency's column has dealt with it.
            }
            boolean isNamedCurrency = names.stream().anyMatch(name -> name.matches(CURRENCY_COLUMN));
            String value = "upper(trim(" + sealed.text(sealed.expressionOf(column)) + "))";
            Difference found = isNamedCurrency ? findDifference(value) : findDifferentCodes(value);
            if (found != null) {
                return Messages.CURRENCIES_MIXED.of(quote(found.lowest), quote(found.highest), found.payee, column);
            }
        }
        return null;
    }

    /** A payee whose rows differ in some value, with two of the values. */
    private record Difference(String payee, String lowest, String highest) {}

    private Difference findDifferentCodes(String value) throws SQLException {
        String isCode = " WHERE sealed_value IN (" + listOf(CURRENCIES + " " + AMBIGUOUS_CURRENCIES) + ")";
        String hasCertainCode =
                " AND count(CASE WHEN sealed_value NOT IN (" + listOf(AMBIGUOUS_CURRENCIES) + ") THEN 1 END) > 0";
        return findDifference(value, isCode, hasCertainCode);
    }

    private Difference findDifference(String value) throws SQLException {
        return findDifference(value, "", "");
    }

    private Difference findDifference(String value, String rowFilter, String groupFilter) throws SQLException {
        List<String> row = selectFirst("SELECT min(sealed_payee), min(sealed_value), max(sealed_value) FROM (SELECT "
                + sealed.key() + " AS sealed_payee, COALESCE(" + value + ", 'NULL') AS sealed_value"
                + FROM_ROWS + ") sealed" + rowFilter + " GROUP BY " + sealed.exact(sealed.text("sealed_payee"))
                + " HAVING min(sealed_value) <> max(sealed_value)" + groupFilter + " LIMIT 1");
        return row == null ? null : new Difference(row.get(0), row.get(1), row.get(2));
    }

    private List<String> selectFirst(String sql) throws SQLException {
        return sealed.select(sql).stream().findFirst().orElse(null);
    }

    private static String listOf(String codes) {
        return "'" + codes.replaceAll("\\s+", "', '") + "'";
    }

    private static String quote(String value) {
        return "'" + (value.isBlank() ? value : Wire.reason(value, 60)) + "'";
    }
}
