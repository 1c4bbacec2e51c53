package leasehold.internal.job.seal;

import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** Why a sealed list cannot be sent, from its rows, as tests/clients/rules/seals.txt decides. */
public final class SealFaults {
    /** ISO 4217. Those of WORDS are also words, names or countries, so two of them alone prove nothing. */
    public static final String CURRENCIES = """
            AED AFN ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BRL BSD BTN BWP BYN BZD CAD CDF CHF CLP
            CNY CRC CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR
            ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MDL MGA MMK
            MNT MRU MUR MVR MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PGK PKR PLN PYG QAR RSD RWF SAR SBD SCR
            SDG SEK SGD SHP SRD SSP STN SYP SZL THB TJS TMT TND TTD TWD TZS UAH UGX USD UYU UZS VES VND VUV WST XAF
            XCD XCG XOF XPF YER ZAR ZMW ZWG""";
    public static final String WORDS = "ALL AMD BOB COP CUP GEL MAD MKD MOP PEN PHP RON RUB SLE SOS SVC TOP TRY";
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
    /** The text is off by half a cent, and by more than the 24 bits of a FLOAT explain. */
    private static final String HAS_LOST_DIGITS =
            " WHERE ABS(sealed_value - sealed_amount) > GREATEST(0.005, ABS(sealed_value) / POW(2, 24)) LIMIT 1";

    private final SealedRows sealed;
    private final AmountFormula formula;
    /** The SQL of each column that the amount reads, by its name in lower case. */
    private final Map<String, String> read = new TreeMap<>();

    private SealFaults(SealedRows sealed) {
        this.sealed = sealed;
        formula = new AmountFormula(sealed.amount);
    }

    /** Null if there is none. The text follows the name of the run. */
    public static String find(SealedRows sealed) throws SQLException {
        var faults = new SealFaults(sealed);
        String fault = sealed.currency == null ? null : faults.findInCurrencies();
        fault = fault != null ? fault : faults.findLostDigits();
        return fault != null ? fault : faults.find();
    }

    /** Of a payee who is in the list {@code count} times. Null if there is none. */
    public static String describe(String payee, long count, String amount) {
        if (payee == null || payee.isEmpty()) {
            return Say.PAYEE_MISSING.of(amount);
        }
        if (!PAYEE.matcher(payee).matches() || Wire.utf8(payee).length > PAYEE_BYTES) {
            return Say.PAYEE_UNUSABLE.of(quote(payee), PAYEE_BYTES);
        }
        if (count == 0) {
            return Say.PAYEE_UNLISTED.of(payee);
        }
        if (count > 1) {
            return Say.PAYEE_REPEATED.of(count, payee);
        }
        if (amount == null) {
            return Say.AMOUNT_MISSING.of(payee);
        }
        boolean isPlain = AMOUNT.matcher(amount).matches() && amount.length() <= AMOUNT_CHARACTERS;
        return isPlain ? null : Say.AMOUNT_INVALID.of(quote(amount), payee);
    }

    private String find() throws SQLException {
        if (OutputEntry.isColumn(sealed.amount)) {
            return findInList();
        }
        Map<String, String> columns = new TreeMap<>();
        sealed.readColumnNames().forEach(name -> columns.put(name.toLowerCase(Locale.ROOT), name));
        if (formula.takesOnlyOthers(sealed.table, columns.keySet(), new AmountFormula(sealed.payee))) {
            return Say.AMOUNT_OF_OTHERS.of();
        }
        String fault = findInList();
        if (fault != null || !sealed.isAggregate()) {
            return fault;
        }
        formula.names().stream().filter(columns::containsKey)
                .forEach(name -> read.put(name, sealed.expressionOf('"' + columns.get(name) + '"')));
        fault = findMissing();
        fault = fault != null ? fault : findBare();
        return fault != null ? fault : findMixed();
    }

    private String findInCurrencies() throws SQLException {
        String currency = sealed.text(sealed.currency);
        List<List<String>> found = sealed.ask("SELECT min(" + currency + "), min(" + sealed.text(sealed.payee) + ")"
                + SealedRows.ROWS + " GROUP BY " + sealed.exact(currency) + " LIMIT " + (CURRENCIES_MAX + 1));
        for (List<String> row : found) {
            if (row.get(0) == null || !row.get(0).matches("[A-Za-z0-9_]{1,12}")) {
                return Say.CURRENCY_UNUSABLE.of(quote(row.get(0) == null ? "" : row.get(0)), row.get(1));
            }
            if (row.get(1) != null && !PAYEE.matcher(row.get(1)).matches()) {
                return describe(row.get(1), 1, null);
            }
        }
        return found.size() > CURRENCIES_MAX ? Say.CURRENCIES_MANY.of(CURRENCIES_MAX) : null;
    }

    /** MySQL writes six digits of a FLOAT. That is right for 12.34, but makes 1234570 of 1234567. */
    private String findLostDigits() throws SQLException {
        if (sealed.readFloatColumns().stream().noneMatch(formula.names()::contains)) {
            return null;
        }
        for (List<String> row : sealed.ask("SELECT CAST(sealed_value AS DECIMAL(65, 2)), sealed_payee, sealed_amount "
                + "FROM (" + sealed.listingWithValues() + ") sealed" + HAS_LOST_DIGITS)) {
            return Say.AMOUNT_ROUNDED.of(row.get(0), row.get(1), row.get(2));
        }
        return null;
    }

    /** Each payee of the rows must be in the list once. A list of two plain columns is those rows. */
    private String findInList() throws SQLException {
        String both = "SELECT sealed.*, 1 AS listed FROM (" + sealed.listing() + ") sealed";
        if (!(OutputEntry.isColumn(sealed.payee) && OutputEntry.isColumn(sealed.amount))) {
            both += " UNION ALL SELECT min(" + sealed.key() + "), NULL, 0" + SealedRows.ROWS + " GROUP BY "
                    + sealed.exact(sealed.key());
        }
        for (List<String> row : sealed.ask("SELECT min(sealed_payee), sum(listed), min(sealed_amount) FROM (" + both
                + ") payees GROUP BY " + sealed.exact(sealed.text("sealed_payee")) + IS_FAULTY)) {
            return describe(row.get(0), Long.parseLong(row.get(1)), row.get(2));
        }
        return null;
    }

    /** An aggregate passes over a NULL. A row needs each term that has no default, or else one of those that have. */
    private String findMissing() throws SQLException {
        List<AmountFormula.Term> required = formula.terms().stream().filter(term -> !term.isOptional()).toList();
        String lacks = (required.isEmpty() ? formula.terms() : required).stream().map(term -> isMissing(term.sql()))
                .collect(Collectors.joining(required.isEmpty() ? " AND " : " OR "));
        String query = "SELECT " + sealed.text(sealed.payee) + SealedRows.ROWS + " AND (" + lacks + ") LIMIT 1";
        for (List<String> row : lacks.isEmpty() ? List.<List<String>>of() : sealed.ask(query)) {
            return Say.TERM_MISSING.of(row.get(0));
        }
        return null;
    }

    private String isMissing(String term) {
        var own = new AmountFormula(term);
        String hasNull = own.names().stream().filter(read::containsKey)
                .map(name -> " OR " + read.get(name) + " IS NULL").collect(Collectors.joining());
        return "((" + term + ") IS NULL" + (own.hasCondition() ? " AND (1 = 0" + hasNull + "))" : ")");
    }

    /** MariaDB and a lenient MySQL take such a column from any row of the group. */
    private String findBare() throws SQLException {
        for (String name : formula.bareNames().stream().filter(read::containsKey).toList()) {
            for (List<String> row : findDifference(sealed.text(read.get(name)), false)) {
                return Say.COLUMN_BARE.of(quote(row.get(1)), quote(row.get(2)), name, row.get(0));
            }
        }
        return null;
    }

    /** An amount that names the currency's column has dealt with it. */
    private String findMixed() throws SQLException {
        for (String column : sealed.also) {
            Set<String> names = new AmountFormula(column).names();
            if (formula.names().containsAll(names)) {
                continue;
            }
            boolean isNamed = names.stream().anyMatch(name -> name.matches(CURRENCY_COLUMN));
            String value = "upper(trim(" + sealed.text(sealed.expressionOf(column)) + "))";
            for (List<String> row : findDifference(value, !isNamed)) {
                return Say.CURRENCIES_MIXED.of(quote(row.get(1)), quote(row.get(2)), row.get(0), column);
            }
        }
        return null;
    }

    /** At most one payee whose rows differ in the value, with two of the values. */
    private List<List<String>> findDifference(String value, boolean onlyCurrencies) throws SQLException {
        String among = !onlyCurrencies ? "" : " WHERE sealed_value IN (" + listOf(CURRENCIES + " " + WORDS) + ")";
        String isSure = !onlyCurrencies ? ""
                : " AND count(CASE WHEN sealed_value NOT IN (" + listOf(WORDS) + ") THEN 1 END) > 0";
        return sealed.ask("SELECT min(sealed_payee), min(sealed_value), max(sealed_value) FROM (SELECT "
                + sealed.key() + " AS sealed_payee, COALESCE(" + value + ", 'NULL') AS sealed_value"
                + SealedRows.ROWS + ") sealed" + among + " GROUP BY " + sealed.exact(sealed.text("sealed_payee"))
                + " HAVING min(sealed_value) <> max(sealed_value)" + isSure + " LIMIT 1");
    }

    private static String listOf(String codes) {
        return "'" + codes.replaceAll("\\s+", "', '") + "'";
    }

    private static String quote(String value) {
        return "'" + (value.isBlank() ? value : Wire.reason(value, 60)) + "'";
    }
}
