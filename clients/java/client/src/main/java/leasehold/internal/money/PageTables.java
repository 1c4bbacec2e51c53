package leasehold.internal.money;

import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import leasehold.internal.job.seal.MinorUnits;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/** Turns the rows of the approval page's queries into tables of text, and into its download. */
public final class PageTables {
    /** The application is asked for so many names at once, which fits one query on every server. */
    private static final int NAMES_MAX = 500;
    private static final Map<String, Rule> PAYMENTS =
            PageRules.PAYMENTS.stream().collect(Collectors.toMap(Rule::name, rule -> rule));

    /** The name is the payee's, in a cell of the type {@code payee}. */
    public record Cell(String heading, String type, String text, String name) {}

    public record Table(String name, String title, List<List<Cell>> rows) {}

    private record Sum(long payments, BigDecimal amount) {
        static void add(Map<String, Sum> sums, String currency, String payments, String amount) {
            sums.merge(currency, new Sum(Long.parseLong(payments), new BigDecimal(amount)),
                    (one, other) -> new Sum(one.payments + other.payments, one.amount.add(other.amount)));
        }
    }

    /** The result of the query {@code totals}. */
    static final class Totals {
        final Set<String> facts = new HashSet<>();
        long made;
        long count;
        long dueCount;
        /** The positive amounts by currency. */
        private final Map<String, Sum> due = new TreeMap<>();
        private final Map<String, Map<String, Sum>> byState = new HashMap<>();

        Totals(List<List<String>> rows) {
            rows.forEach(this::add);
        }

        private void add(List<String> row) {
            String state = row.get(0);
            String currency = row.get(1);
            long payments = Long.parseLong(row.get(3));
            Sum.add(byState.computeIfAbsent(state, any -> new TreeMap<>()), currency, row.get(3), row.get(4));
            Sum.add(due, currency, row.get(5), row.get(6));
            String fact = PAYMENTS.get(state).when();
            facts.add(fact);
            facts.add(Objects.toString(row.get(2), ""));
            made += fact.equals("made") ? payments : 0;
            count += fact.isEmpty() ? 0 : payments;
            dueCount += Long.parseLong(row.get(5));
        }
    }

    private final String defaultCurrency;
    private final Function<List<String>, Map<?, String>> findNames;
    private final Map<String, String> words;
    private boolean haveNamesFailed;

    /** The currency applies if the seal names none, and may be empty. The words fill the holes of titles. */
    PageTables(String currency, Function<List<String>, Map<?, String>> findNames, Map<String, String> words) {
        defaultCurrency = currency;
        this.findNames = findNames;
        this.words = words;
    }

    static String formatCount(long count) {
        return String.format(Locale.ROOT, "%,d", count);
    }

    String formatSums(Totals totals) {
        if (totals.due.isEmpty()) {
            return format(BigDecimal.ZERO, "");
        }
        return totals.due.entrySet().stream().map(sum -> format(sum.getValue().amount, sum.getKey()))
                .collect(Collectors.joining(" and "));
    }

    Table ofTotals(Totals totals, List<List<String>> previousRows) {
        Map<String, Sum> previous = new TreeMap<>();
        previousRows.forEach(row -> Sum.add(previous, row.get(0), row.get(1), row.get(2)));
        Map<String, Map<String, Sum>> lines = new LinkedHashMap<>();
        lines.put("This period", totals.due);
        lines.put("Previous (" + words.get("previous") + ")", previous);
        for (Rule state : PageRules.PAYMENTS) {
            lines.put(state.text(), totals.byState.getOrDefault(state.name(), Map.of()));
        }
        List<List<Cell>> rows = new ArrayList<>();
        lines.forEach((title, sums) -> sums.forEach((currency, sum) -> rows.add(List.of(
                new Cell("", "title", title, ""),
                new Cell("Payments", "count", formatCount(sum.payments), ""),
                new Cell("Amount", "amount", format(sum.amount, currency), "")))));
        return new Table("totals", "Totals", rows);
    }

    /** A job's total may be a count, so it gets no currency. */
    Table ofOwnTotals(Map<String, BigDecimal> totals) {
        List<List<Cell>> rows = new ArrayList<>();
        new TreeMap<>(totals).forEach((name, value) -> rows.add(List.of(
                new Cell("", "title", name, ""), new Cell("Total", "amount", MinorUnits.format(value, ""), ""))));
        return new Table("own_totals", "The job's own totals", rows);
    }

    /** Each row has its table's name, its table's size in that currency, the currency, and the cells. */
    Table ofRows(TableRule rule, List<List<String>> found) {
        var rows = found.stream().filter(row -> row.get(0).isEmpty() || row.get(0).equals(rule.name())).toList();
        String[] columns = rule.columns().split(", ");
        boolean hasPayees = columns[0].endsWith(":payee");
        Map<String, String> names =
                namesOf(rows.stream().filter(row -> hasPayees).map(row -> payeeOf(row.get(3), row.get(2))).toList());
        Map<String, Long> counts = new HashMap<>();
        List<List<Cell>> shown = new ArrayList<>();
        for (List<String> row : rows) {
            counts.put(row.get(2), Long.valueOf(row.get(1)));
            List<Cell> cells = new ArrayList<>();
            for (int column = 0; column < columns.length; column++) {
                if (!columns[column].endsWith(":")) {
                    cells.add(cellOf(columns[column].split(":"), row.get(3 + column), row.get(2), names));
                }
            }
            shown.add(cells);
        }
        long count = counts.values().stream().mapToLong(Long::longValue).sum();
        String part = count == rows.size() ? "" : formatCount(rows.size()) + " of ";
        String size = count == 0 ? "" : " (" + part + formatCount(count) + ")";
        return new Table(rule.name(), Rule.fill(rule.title(), words) + size, shown);
    }

    /** The rows go to a file first, so that the names are looked up while the page holds no connection. */
    void writeCsv(Writer file, String run, Consumer<PageQuery.RowReader> readRows) throws IOException {
        Path spool = Files.createTempFile("leasehold-", ".txt");
        try {
            try (BufferedWriter lines = Files.newBufferedWriter(spool)) {
                readRows.accept(row -> writeLine(lines, run, row));
            }
            file.write("\uFEFFreference,payee,name,amount,currency,state,paid,reason\r\n");
            try (BufferedReader lines = Files.newBufferedReader(spool)) {
                addNames(lines.lines().iterator(), file);
            }
        } finally {
            Files.delete(spool);
        }
    }

    /** The cells are separated by tabs, because none has a control character. */
    private void writeLine(Writer lines, String run, List<String> row) {
        String currency = row.get(1);
        List<String> cells = List.of(
                Spreadsheet.withoutInnerFormula(run + "/" + row.get(0)),
                payeeOf(row.get(0), currency),
                "",
                formatPlainly(row.get(2), currency),
                Spreadsheet.asText(currency.isEmpty() ? defaultCurrency : currency),
                PAYMENTS.get(row.get(3)).text(),
                row.get(4) == null ? "" : formatPlainly(row.get(4), currency),
                Spreadsheet.asName(Objects.toString(row.get(5), "")));
        try {
            lines.write(String.join("\t", cells) + "\n");
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private void addNames(Iterator<String> lines, Writer file) throws IOException {
        while (lines.hasNext()) {
            List<String[]> batch = new ArrayList<>();
            while (lines.hasNext() && batch.size() < NAMES_MAX) {
                batch.add(lines.next().split("\t", -1));
            }
            Map<String, String> names = namesOf(batch.stream().map(cells -> cells[1]).toList());
            for (String[] cells : batch) {
                cells[2] = Spreadsheet.asName(names.getOrDefault(cells[1], ""));
                cells[1] = Spreadsheet.withoutInnerFormula(Spreadsheet.asText(cells[1]));
                file.write(Spreadsheet.toLine(List.of(cells)));
            }
        }
    }

    private Cell cellOf(String[] column, String value, String currency, Map<String, String> names) {
        String type = column[1];
        String text = value == null ? "" : switch (type) {
            case "payee" -> payeeOf(value, currency);
            case "amount" -> format(new BigDecimal(value), currency);
            case "change" -> (new BigDecimal(value).signum() > 0 ? "+" : "") + format(new BigDecimal(value), currency);
            case "state" -> PAYMENTS.get(value).text();
            default -> value;
        };
        String name = type.equals("payee") ? names.getOrDefault(text, "") : "";
        return new Cell(Rule.fill(column[0], words), type, text, name);
    }

    private static String payeeOf(String key, String currency) {
        return TransferNames.payeeOf(key, currency.isEmpty() ? null : currency);
    }

    private String format(BigDecimal amount, String currency) {
        return MinorUnits.format(amount, currency.isEmpty() ? defaultCurrency : currency);
    }

    private String formatPlainly(String amount, String currency) {
        return format(new BigDecimal(amount), currency).split(" ")[0].replace(",", "");
    }

    /** The amounts do not depend on the names, so the payees need not wait for a fix of the function. */
    private Map<String, String> namesOf(List<String> wanted) {
        List<String> payees = wanted.stream().distinct().toList();
        Map<String, String> names = new HashMap<>();
        try {
            for (int start = 0; start < payees.size() && !haveNamesFailed; start += NAMES_MAX) {
                findNames.apply(payees.subList(start, Math.min(payees.size(), start + NAMES_MAX)))
                        .forEach((payee, name) -> names.put(String.valueOf(payee), Objects.toString(name, "")));
            }
        } catch (RuntimeException error) {
            Link.LOG.error("the approval page cannot read the payees' names", error);
            haveNamesFailed = true;
        }
        if (haveNamesFailed) {
            payees.forEach(payee -> names.putIfAbsent(payee, Messages.PAGE_NAME_FAILED.of()));
        }
        return names;
    }
}
