package leasehold;

import static leasehold.Payroll.KIND;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.Entry;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PayeeRange;
import leasehold.internal.job.store.StatementTable;
import leasehold.internal.money.TransferNames;
import leasehold.internal.text.Reason;

/** Carries out the steps of books.txt. */
final class Months {
    private final Payroll payroll;
    private final List<String> minimums;
    private final BookTables tables;
    private final JobStore job;
    private int keys;
    private String lastSealed;

    Months(Payroll payroll, String minimum) {
        this.payroll = payroll;
        minimums = minimum.equals("-") ? List.of() : List.of(minimum.split(", "));
        tables = payroll.client.backend.bookTables();
        job = payroll.store();
    }

    void run(String steps) {
        for (String step : steps.split(", ")) {
            String first = step.split(" ", 2)[0];
            String rest = step.split(" ", 2)[1];
            if (first.endsWith(":")) {
                settle("2026-" + first.replace(":", ""), rest);
                continue;
            }
            switch (first) {
                case "pay", "wait" -> {
                    assertEquals(first.equals("wait"), release("2026-" + rest) == JobOutcome.NOT_READY, step);
                    payroll.send();
                }
                case "book" -> book("2026-" + rest);
                case "abandon" -> abandon("2026-" + rest);
                default -> correct(first, RuleTables.words(rest));
            }
        }
    }

    /** Returns the options of a period. If it has been sealed before, it is started over. */
    JobCall begin(String period) {
        lastSealed = period;
        payroll.startOver(period);
        JobCall call = payroll.client.job("pay", period).reads("contract/*").output("payout.period")
                .seal("payee", "amount");
        if (minimums.isEmpty()) {
            return call;
        }
        call.minimum(minimums.toArray(String[]::new));
        return minimums.get(0).contains(" ") ? call.currency("currency") : call;
    }

    /** Returns the statement of the period that was sealed last. */
    String statement() {
        List<StatementTable.Row> rows = job.query(connection -> {
            String run = job.ofPeriod(lastSealed).run();
            return tables.statements().read(connection, run, PayeeRange.ALL);
        });
        List<String> lines = new ArrayList<>();
        for (StatementTable.Row row : rows) {
            lines.add(Stream.of(row.brought(), row.corrections(), row.earned(), row.paid(), row.carried())
                    .map(amount -> plain(new BigDecimal(amount)))
                    .collect(Collectors.joining(" ", row.payee() + " ", "")));
        }
        return lines.isEmpty() ? "-" : lines.stream().sorted().collect(Collectors.joining("; "));
    }

    String bank() {
        Map<String, BigDecimal> totals = new TreeMap<>();
        for (Transfer transfer : payroll.bank) {
            String key = TransferNames.keyOf(transfer.payee(), transfer.currency());
            totals.merge(key, transfer.amount(), BigDecimal::add);
        }
        return RuleTables.cellOf(totals.keySet().stream().map(key -> key + "=" + plain(totals.get(key))).toList());
    }

    String reports() {
        List<String> findings = new ArrayList<>();
        for (String month : List.of("06", "07", "08", "09")) {
            String report = Objects.toString(payroll.kit.report(KIND, "pay/2026-" + month), "");
            if (report.startsWith("changed: ")) {
                report.lines().forEach(line -> findings.add(month + " " + Reason.parse(line).code()));
            }
        }
        return findings.isEmpty() ? "-" : String.join(", ", findings);
    }

    private void settle(String period, String earnings) {
        payroll.earn(earnings);
        assertEquals(JobOutcome.FINISHED, begin(period).execute(payroll::pay));
        payroll.kit.dismissDoubts(KIND, "pay/" + period);
    }

    private JobOutcome release(String period) {
        return payroll.client.job("send", period).after("pay").release("transfers", result -> true);
    }

    private void correct(String key, List<String> words) {
        String[] payeeAndCurrency = key.split("/");
        var correction = Correction.of(payeeAndCurrency[0], new BigDecimal(words.get(0)), "k" + ++keys, "test", "ann");
        if (payeeAndCurrency.length == 2) {
            correction = correction.currency(payeeAndCurrency[1]);
        }
        if (words.contains("of")) {
            correction = correction.corrects("2026-" + words.get(2));
        }
        payroll.correct(words.contains("final") ? correction.asFinal() : correction);
    }

    /** As {@code leasectl books differences --book}. */
    private void book(String period) {
        String key = "~" + ++keys;
        String seal = payroll.client.job("pay", period).result().orElseThrow().seal();
        job.transactUnleased(connection -> {
            Query query = payroll.client.backend.releasedTables()
                    .differences(connection, job.ofPeriod(period), seal, false);
            for (List<String> row : Dialect.query(connection, query.sql(), query.parameters())) {
                BigDecimal amount = new BigDecimal(row.get(1)).subtract(new BigDecimal(row.get(2)))
                        .subtract(new BigDecimal(row.get(3))).stripTrailingZeros();
                var entry = new Entry(row.get(0), key, Entry.Type.DIFFERENCE, amount, period, Entry.OPEN, "", "");
                tables.entries().add(connection, job.run(), List.of(entry), "");
            }
        });
    }

    private void abandon(String period) {
        payroll.kit.closePeriod(KIND, "send/" + period);
        synchronized (payroll.backend) {
            payroll.backend.decisions.rows.get(KIND + "/send/" + period).code = "abandoned";
        }
        assertEquals(JobOutcome.STOPPED, release(period));
    }

    private static String plain(BigDecimal amount) {
        return amount.stripTrailingZeros().toPlainString();
    }
}
