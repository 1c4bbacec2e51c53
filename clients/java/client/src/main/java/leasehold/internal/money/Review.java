package leasehold.internal.money;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import leasehold.ReleasePreview;
import leasehold.SealedList;
import leasehold.SealedList.Payment;
import leasehold.internal.job.seal.MinorUnits;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/** Turns a sealed list into the texts that its approver reads. They are plain text, which a page must escape. */
public final class Review {
    private static final int LARGEST = 10;
    /** A table shows at most so many payments. */
    private static final int ROWS_MAX = 100;
    /** The application is asked for so many names at once, which fits one query on every server. */
    private static final int NAMES_MAX = 500;

    public record Table(String title, List<String> headings, List<List<String>> rows) {}

    private final SealedList list;
    private final ReleasePreview preview;
    private final String currency;
    private final Function<List<String>, Map<?, String>> findNames;
    private final Map<String, BigDecimal> totals;
    private final Map<String, BigDecimal> unsent;

    /** The currency applies if the seal names none. It may be empty. */
    public Review(SealedList list, String currency, Function<List<String>, Map<?, String>> findNames) {
        this.list = list;
        this.currency = currency;
        this.findNames = findNames;
        preview = list.preview();
        totals = totalsOf(list.payments());
        unsent = preview == null ? totals : totalsOf(preview.toSend());
    }

    public String total() {
        return formatTotals(totals);
    }

    public String unsent() {
        return formatTotals(unsent);
    }

    public String payees() {
        return formatCount(list.payees());
    }

    /** Returns a table with a row for each currency. The previous period's payments are null if they are unknown. */
    public Table totalsBeside(String previous, List<Payment> previousPayments) {
        Map<String, Map<String, BigDecimal>> columns = new LinkedHashMap<>();
        columns.put("This period", totals);
        if (previousPayments != null) {
            columns.put("Previous (" + previous + ")", totalsOf(previousPayments));
        }
        if (preview != null) {
            columns.put("Paid", totalsOf(preview.paid()));
            columns.put("On its way", totalsOf(preview.perhapsPaid()));
            columns.put("Refused or returned", totalsOf(preview.stopped()));
            columns.put("Not sent yet", unsent);
        }
        Set<String> currencies = new TreeSet<>();
        columns.values().forEach(column -> currencies.addAll(column.keySet()));
        List<List<String>> rows = new ArrayList<>();
        for (String code : currencies) {
            rows.add(columns.values().stream().map(column -> formatTotal(column, code)).toList());
        }
        return new Table("Totals", List.copyOf(columns.keySet()), rows);
    }

    /** Returns the payments that an approver should look at. */
    public List<Table> paymentTables() {
        List<Table> tables = new ArrayList<>();
        tables.add(table("Largest payments", list.largest(LARGEST), Integer.MAX_VALUE));
        tables.add(table("Negative amounts, which are not sent", list.negatives(), ROWS_MAX));
        tables.add(table("Fractions of the currency's smallest unit", list.fractions(currency), ROWS_MAX));
        if (preview != null) {
            tables.add(table("New since the last release", preview.added(), ROWS_MAX));
            tables.add(table("Paid too much, which is not taken back", preview.overpaid(), ROWS_MAX));
            tables.add(table("Paid too little, which is not made up", preview.underpaid(), ROWS_MAX));
            tables.add(table("Refused or returned, and sent only after a retry", preview.stopped(), ROWS_MAX));
            tables.add(table("On its way, undecided or disputed", preview.perhapsPaid(), ROWS_MAX));
            tables.add(table("Not sent yet: waiting, held or stopped by an operator", preview.toSend(), ROWS_MAX));
        }
        tables.removeIf(table -> table.rows.isEmpty());
        return tables;
    }

    /** Has the rows of the list's own file, and each payee's name. */
    public byte[] toCsv() {
        Map<String, String> names = namesOf(list.payments());
        return Spreadsheet.toCsv("reference,payee,name,amount,currency", list.payments().stream().map(row -> List.of(
                Spreadsheet.withoutInnerFormula(row.reference()),
                Spreadsheet.withoutInnerFormula(Spreadsheet.asText(row.payee())),
                Spreadsheet.asName(names.getOrDefault(row.payee(), "")),
                row.amount().toPlainString(),
                Spreadsheet.asText(currencyOf(row)))));
    }

    private Table table(String title, List<Payment> payments, int limit) {
        List<Payment> shown = payments.stream().limit(limit).toList();
        Map<String, String> names = namesOf(shown);
        List<List<String>> rows = new ArrayList<>();
        for (Payment payment : shown) {
            String amount = MinorUnits.format(payment.amount(), currencyOf(payment));
            rows.add(List.of(payment.payee(), names.getOrDefault(payment.payee(), ""), amount));
        }
        String part = shown.size() < payments.size() ? shown.size() + " of " : "";
        List<String> headings = List.of("Payee", names.isEmpty() ? "" : "Name", "Amount");
        return new Table(title + " (" + part + formatCount(payments.size()) + ")", headings, rows);
    }

    private Map<String, String> namesOf(List<Payment> payments) {
        List<String> payees = payments.stream().map(Payment::payee).distinct().toList();
        Map<String, String> names = new HashMap<>();
        for (int start = 0; start < payees.size(); start += NAMES_MAX) {
            try {
                findNames.apply(payees.subList(start, Math.min(payees.size(), start + NAMES_MAX)))
                        .forEach((payee, name) -> names.put(String.valueOf(payee), name));
            } catch (RuntimeException error) { // The amounts do not depend on the names, so nobody waits for a fix.
                Link.LOG.error("the approval page cannot read the payees' names", error);
                String failed = Messages.PAGE_NAME_FAILED.of();
                payees.subList(start, payees.size()).forEach(payee -> names.put(payee, failed));
                break;
            }
        }
        names.values().removeIf(Objects::isNull);
        return names;
    }

    private String currencyOf(Payment payment) {
        return Objects.toString(payment.currency(), currency);
    }

    private Map<String, BigDecimal> totalsOf(List<Payment> payments) {
        return payments.stream()
                .collect(Collectors.toMap(this::currencyOf, Payment::amount, BigDecimal::add, TreeMap::new));
    }

    private String formatTotals(Map<String, BigDecimal> sums) {
        Set<String> currencies = sums.isEmpty() ? totals.keySet() : sums.keySet();
        if (currencies.isEmpty()) {
            return formatTotal(sums, currency);
        }
        return currencies.stream().map(code -> formatTotal(sums, code)).collect(Collectors.joining(" and "));
    }

    private static String formatTotal(Map<String, BigDecimal> sums, String code) {
        return MinorUnits.format(sums.getOrDefault(code, BigDecimal.ZERO), code);
    }

    private static String formatCount(long count) {
        return String.format(Locale.ROOT, "%,d", count);
    }
}
