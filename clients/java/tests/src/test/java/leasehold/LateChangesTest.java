package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.RuleTables.each;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.basis.Query;
import leasehold.internal.text.Reason;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Every row of changes.txt, and what else a sealed job knows about its finished periods. */
class LateChangesTest {
    private static final String SALES = "SELECT amount FROM statement WHERE period = '%s'";
    private static final Map<String, List<String>> QUERIES = Map.of(
            "original", List.of(SALES),
            "reworded", List.of(SALES + " AND amount <> 0"),
            "widened", List.of(SALES.replace("amount", "amount, period")),
            "doubled", List.of(SALES.replace("amount", "2 * amount")),
            "starred", List.of(SALES.replace("amount", "*")),
            "joined", List.of("SELECT s.*, a.* FROM statement s, advance a WHERE a.payee = 'ann' AND s.period = '%s'"),
            "second", List.of(SALES, "SELECT amount FROM advance WHERE payee <> '%s'"),
            "unstable", List.of(SALES + " AND amount > -%d"));

    private static final class MonthlyJob {
        private final Payroll payroll;
        private final boolean holds;
        private List<String> queries;
        private Instant now = Instant.parse("2026-07-01T00:00:00Z");
        private JobCalendar calendar = JobCalendar.of(Every.MONTH, JUNE, "UTC");
        private int version = 2;
        private int queryCount;

        MonthlyJob(Payroll payroll, boolean holds, List<String> queries) {
            this.payroll = payroll;
            this.holds = holds;
            this.queries = queries;
            live("sale call");
        }

        void live(String events) {
            for (String event : RuleTables.words(events)) {
                switch (event) {
                    case "call" -> call();
                    case "month" -> now = now.plus(Duration.ofDays(31));
                    case "rezoned" -> calendar = JobCalendar.of(Every.MONTH, "2026-07", "Asia/Seoul");
                    case "unapproved" -> assertEquals("NOT_READY", payroll.release(result -> false));
                    case "sale" -> payroll.query("INSERT INTO statement (period, amount) VALUES (?, 5)", JUNE);
                    case "edit" -> payroll.query("UPDATE statement SET amount = 6");
                    case "added" -> payroll.query("ALTER TABLE statement ADD COLUMN channel varchar(9) DEFAULT 'web'");
                    case "dropped" -> payroll.query("ALTER TABLE statement DROP COLUMN channel");
                    case "dismiss" -> payroll.kit.dismissChanges(KIND, Payroll.NAME);
                    case "redo" -> payroll.startOver();
                    case "corrected" -> redoCorrected();
                    case "forget" -> forget("late");
                    case "unlisted" -> forget("columns");
                    case "v2", "v3" -> version = Integer.parseInt(event.substring(1));
                    default -> queries = QUERIES.get(event);
                }
            }
        }

        private void call() {
            now = now.plus(Duration.ofDays(1)); // This ends any pause between two comparisons.
            payroll.kit.setTime(now);
            JobCall call = payroll.client.job("pay", calendar)
                    .output("payout.period").seal("payee", "amount").version(version);
            for (String query : queries) {
                call.watch(period -> new Query(query.formatted(period.name(), queryCount++), new Object[0]));
            }
            (holds ? call : call.holdOnChange(false)).execute(payroll::pay);
        }

        private void forget(String member) {
            payroll.editRecord("last_position = replace(last_position, '" + member + "\"', 'x\"')");
        }

        private void redoCorrected() {
            payroll.startOver();
            payroll.query("INSERT INTO leasehold_job (run, part, fence, commits, state) "
                    + "VALUES (?, '', 0, 0, 'finished')", KIND + "/~corrected/" + Payroll.NAME);
        }
    }

    @TestFactory
    Stream<DynamicTest> changes() {
        return each("changes", 5, row -> {
            try (var payroll = new Payroll()) {
                new MonthlyJob(payroll, row.get(0).equals("holds"), QUERIES.get("original")).live(row.get(1));
                assertEquals(row.subList(2, 5),
                        List.of(reported(payroll, Payroll.NAME), notesOf(payroll), payroll.release()));
            }
        });
    }

    @Test
    void theRedoOfAnOldPeriodIsInDoubtAndReportsThePeriodThatHasReadIt() {
        try (var payroll = new Payroll()) {
            var job = new MonthlyJob(payroll, false, List.of("SELECT amount FROM payout WHERE period < '%s'"));
            job.live("month month month month call");
            payroll.earn("ann 9");
            job.live("redo call");
            assertEquals("redo_pays_carried", notesOf(payroll));
            assertEquals("late_rows", reported(payroll, "pay/2026-07"));
        }
    }

    @Test
    void anEditedPayoutIsReportedWhileItAwaitsItsApproval() {
        try (var payroll = new Payroll()) {
            payroll.seal("ann 70", "amount");
            for (int amount : List.of(60, 70)) {
                payroll.query("UPDATE payout SET amount = ?", amount);
                assertEquals("NOT_READY", payroll.release(result -> false));
                assertEquals(amount == 60 ? "payouts_edited" : "awaiting_approval", reported(payroll, "send/" + JUNE));
            }
        }
    }

    @Test
    void anOverlapWithThePeriodBeforeIsShownToTheApprover() {
        try (var payroll = new Payroll()) {
            new MonthlyJob(payroll, false, QUERIES.get("original")).live("rezoned month call");
            String warning = payroll.client.job("pay", "2026-07").sealedList().orElseThrow().warnings().get(0);
            assertTrue(warning.contains("it overlaps 9 hours"), warning);
        }
    }

    private static String reported(Payroll payroll, String name) {
        return Objects.toString(Reason.parse(Objects.toString(payroll.kit.report(KIND, name), "")).code(), "-");
    }

    private static String notesOf(Payroll payroll) {
        SealedList list = payroll.job().sealedList().orElseThrow();
        String codes = Stream.concat(list.doubts().stream(), list.warnings().stream())
                .filter(note -> !note.contains("uncompared_commits"))
                .map(note -> Reason.parse(note).code() + (note.contains("test has answered") ? " answered" : ""))
                .collect(Collectors.joining(" "));
        return codes.isEmpty() ? "-" : codes;
    }
}
