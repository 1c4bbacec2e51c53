package leasehold;

import static leasehold.Payroll.JUNE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.StringWriter;
import java.math.BigDecimal;
import java.sql.Connection;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.job.seal.MinorUnits;
import leasehold.internal.job.store.RowState;
import leasehold.internal.money.ApprovalStore;
import leasehold.internal.money.PageTables;
import leasehold.internal.money.Review;
import leasehold.internal.money.SealedPeriods;
import leasehold.internal.money.Spreadsheet;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** What the approval page shows, apart from Spring: every row of pages.txt and approvals.txt. */
class ReviewsTest {
    private static final String MAY = "2026-05";

    /** The events of pages.txt. The application's approvals are in a map. */
    private static final class Page implements ApprovalStore {
        private final Payroll payroll;
        private final Map<String, TreeSet<String>> approvers = new HashMap<>();
        private final List<String> sealed = new ArrayList<>();
        private int needed = 1;
        private boolean hasCurrency;
        private String payee = "";
        private Function<List<String>, Map<?, String>> names = payees -> Map.of();

        Page(Payroll payroll) {
            this.payroll = payroll;
            payroll.kit.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        }

        @Override
        public int needed() {
            return needed;
        }

        @Override
        public List<String> readApprovers(Connection connection, String seal) {
            return List.copyOf(approvers.getOrDefault(seal, new TreeSet<>()));
        }

        @Override
        public void add(Connection connection, String seal, String approver) {
            approvers.computeIfAbsent(seal, any -> new TreeSet<>()).add(approver);
        }

        @Override
        public void delete(Connection connection, String seal) {
            approvers.remove(seal);
        }

        Page live(String events) {
            for (String event : events.split(", ")) {
                String[] words = (event + " ").split(" ", 2);
                happen(words[0], words[1].strip());
            }
            return this;
        }

        private void happen(String verb, String rest) {
            switch (verb) {
                case "may" -> {
                    if (rest.startsWith("by ")) {
                        approve(rest.substring(3), MAY);
                    } else {
                        seal(rest, MAY);
                    }
                }
                case "june" -> seal(rest, JUNE);
                case "by" -> approve(rest, JUNE);
                case "withdraw" -> assertTrue(open().withdraw());
                case "release" -> release(() -> { });
                case "race" -> race();
                case "late" -> {
                    Review review = open();
                    release(() -> { });
                    assertFalse(review.withdraw());
                }
                case "send" -> payroll.send(new Sender(Page::pay)
                        .hold((connection, transfer) -> transfer.payee().equals("held") ? "unverified" : null));
                case "edit" -> payroll.query("UPDATE payout SET amount = 60 WHERE payee = 'ann' AND period = ?",
                        rest.isEmpty() ? JUNE : MAY);
                case "account" -> {
                    String seen = open().describe().accounts();
                    payroll.query("UPDATE advance SET amount = 9 WHERE payee = 'ann'");
                    assertFalse(!rest.isEmpty() && open().approve(seen));
                }
                case "correct" -> {
                    payroll.createBooks();
                    payroll.correct(Correction.of("ann", BigDecimal.valueOf(5), "a", "late sale", "al"));
                }
                case "close" -> payroll.store().ofRun("settlement/send/" + JUNE).mark(RowState.Period.CLOSED);
                case "restore" -> {
                    approvers.clear();
                    payroll.query("DELETE FROM leasehold_job WHERE run LIKE '%/~%' OR run LIKE '%/send%'");
                    payroll.query("DELETE FROM leasehold_due");
                }
                case "undo" -> payroll.startOver(JUNE);
                case "find" -> payee = rest;
                case "two" -> needed = 2;
                case "currencies" -> hasCurrency = true;
                default -> assertEquals("-", verb);
            }
        }

        SealedPeriods periods() {
            return payroll.job().sealedPeriods(this);
        }

        Review open() {
            return open("reader", JUNE);
        }

        private Review open(String user, String period) {
            return new Review(periods(), period, new Review.Request(user, "KRW", names, payee));
        }

        private void seal(String earnings, String period) {
            if (sealed.contains(period)) {
                payroll.startOver(period);
            }
            sealed.add(period);
            payroll.earn(earnings);
            JobCall call = payroll.client.job("pay", period).reads("contract/*").output("payout.period")
                    .seal("payee", "amount").account("SELECT payee, amount AS account FROM advance");
            (hasCurrency ? call.currency("currency") : call).execute(payroll::pay);
        }

        private void approve(String name, String period) {
            assertTrue(open(name, period).approve(open(name, period).describe().accounts()));
        }

        private void release(Runnable afterAnswer) {
            JobCalendar calendar = JobCalendar.of(Every.MONTH, sealed.get(0), "UTC");
            payroll.client.job("send", calendar).after("pay").release("transfers", result -> {
                boolean answer = !readApprovers(null, result.seal()).isEmpty();
                afterAnswer.run();
                return answer;
            });
        }

        /** The release asks before it takes its lease, and once more afterwards. */
        private void race() {
            var answers = new AtomicInteger();
            var refusal = assertThrows(NotCommittedException.class,
                    () -> release(() -> assertTrue(answers.incrementAndGet() != 2 || open().withdraw())));
            assertTrue(refusal.getMessage().contains("has released nothing"), refusal.getMessage());
        }

        private static String pay(Transfer transfer) throws TimeoutException {
            return switch (transfer.payee()) {
                case "refused" -> throw new TransferRefusedException("account closed");
                case "lost" -> throw new TimeoutException();
                default -> null;
            };
        }

        /** Returns null if the download is refused. */
        String download() throws IOException {
            var file = new StringWriter();
            return open().writeCsv(file) ? file.toString() : null;
        }
    }

    @TestFactory
    Stream<DynamicTest> pages() {
        return RuleTables.each("pages", 3, row -> {
            try (var payroll = new Payroll()) {
                check(payroll, row);
            }
        });
    }

    /** The kit's rows in memory take the place of the tables. Each of these events reads another one. */
    @TestFactory
    Stream<DynamicTest> pagesInTheKit() {
        var rows = RuleTables.rows("pages", 3).stream()
                .filter(row -> row.get(0).matches(".*(correct|refused|release, account|june ann 80; bo).*"));
        return RuleTables.each(rows, row -> {
            try (var payroll = Payroll.inMemory()) {
                check(payroll, row);
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> amounts() {
        return RuleTables.each("approvals", 3, row ->
                assertEquals(row.get(2), MinorUnits.format(new BigDecimal(row.get(0)), row.get(1).replace("-", ""))));
    }

    @TestFactory
    Stream<DynamicTest> names() {
        return RuleTables.each("approvals", 2, row ->
                assertEquals(row.get(1), Spreadsheet.asName(row.get(0).replace('¶', '\n'))));
    }

    @Test
    void opensWithTheOldestPeriodToApproveAndTheReleaseReportsASkippedOne() {
        try (var payroll = new Payroll()) {
            Page page = new Page(payroll).live("may ann 70, june ann 70, release");
            assertTrue(payroll.backend.decisions.reports.toString().contains("[awaiting_approval]"));
            assertEquals(MAY, page.live("by al, release").periods().choose());
            assertTrue(payroll.backend.decisions.reports.toString().contains("[approval_skipped]"));
            assertEquals(JUNE, page.live("may by al").periods().choose());
        }
    }

    @Test
    void downloadHasEachStateAndIsRefusedAfterAnEdit() throws IOException {
        try (var payroll = new Payroll()) {
            Page page = new Page(payroll).live("june ann 70; bo -5; refused 9, by al, edit");
            assertNull(page.download());
            payroll.query("UPDATE payout SET amount = 70 WHERE payee = 'ann'");
            assertEquals(List.of("\uFEFFreference,payee,name,amount,currency,state,paid,reason",
                    "settlement/pay/2026-06/ann,ann,,70,KRW,Paid,70,",
                    "settlement/pay/2026-06/refused,refused,,9,KRW,Refused,,account closed"),
                    page.live("release, send, edit").download().lines().toList());
        }
    }

    @Test
    void namesThatFailLeaveTheAmountsReadable() throws IOException {
        try (var payroll = new Payroll()) {
            Page page = new Page(payroll).live("june ann 5");
            page.names = payees -> {
                throw new IllegalStateException("no sellers");
            };
            assertTrue(page.download().contains(",ann,Name unavailable: see the application's log,5,KRW,"));
        }
    }

    @Test
    void namesAreReadInBatchesAndOnlyForTheRowsShown() throws IOException {
        try (var payroll = new Payroll()) {
            String insert = "INSERT INTO payout (period, payee, amount) "
                    + "SELECT '2026-06', x, 1.5 FROM SYSTEM_RANGE(1001, 2001)";
            payroll.job().seal("payee", "amount").execute(job -> job.step("pay", () -> Payroll.execute(job, insert)));
            List<Integer> batches = new ArrayList<>();
            Page page = new Page(payroll);
            page.names = payees -> {
                batches.add(payees.size());
                return payees.stream().collect(Collectors.toMap(Long::valueOf, payee -> "Seller " + payee));
            };
            assertTrue(page.open().describe().tables().get(1).title().endsWith("smallest unit (10 of 1,001)"));
            assertTrue(page.download().endsWith("/2001,2001,Seller 2001,1.5,KRW,Not released yet,,\r\n"));
            assertEquals(List.of(10, 10, 500, 500, 1), batches);
        }
    }

    @Test
    void paymentsAreShownAfterAColumnWasRenamed() {
        try (var payroll = new Payroll()) {
            Page page = new Page(payroll).live("june ann 70, by al, release, send");
            payroll.query("ALTER TABLE payout RENAME COLUMN amount TO due");
            Review.View view = page.open().describe();
            assertEquals("paid uncompared 70 KRW",
                    String.join(" ", view.state().name(), view.notes().get(1).name(), view.total()));
        }
    }

    private static void check(Payroll payroll, List<String> row) {
        Review.View view = new Page(payroll).live(row.get(0)).open().describe();
        List<String> words = new ArrayList<>(List.of(view.state().name()));
        view.notes().forEach(note -> words.add(note.name()));
        view.actions().forEach(action -> words.add("[" + action.name() + "]"));
        assertEquals(row.get(1), String.join(" ", words));
        String tables = view.tables().stream()
                .filter(table -> !table.name().matches("totals|largest") || row.get(2).contains(table.name() + ":"))
                .map(ReviewsTest::textOf).collect(Collectors.joining("; "));
        assertEquals(row.get(2), tables.isEmpty() ? "-" : tables);
    }

    /** The reason of a lost answer is the name of an exception, which differs between the clients. */
    private static String textOf(PageTables.Table table) {
        Stream<String> lines = table.rows().stream().map(row -> row.stream().map(PageTables.Cell::text)
                .filter(text -> !text.isEmpty() && !text.contains("Timeout")).collect(Collectors.joining(" ")));
        return (table.name() + ": " + lines.collect(Collectors.joining(", "))).replace(" KRW", "");
    }
}
