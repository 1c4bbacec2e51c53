package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.RuleTables.each;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.ZonedDateTime;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import leasehold.internal.basis.Query;
import leasehold.internal.job.spec.CodeDigest;
import leasehold.internal.text.Reason;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** Every row of contradictions.txt, and generated years in which a correct job must raise no alarm. */
class ContradictionsTest {
    private static final String INSERT = "INSERT INTO leasehold_job (run, part, fence, commits, state, last_position, "
            + "basis, fences) ";

    @TempDir
    private Path folder;

    private static final class Shop {
        private final Payroll payroll;
        private final Set<String> options = new HashSet<>();
        private ZonedDateTime now = ZonedDateTime.parse("2026-07-01T00:00Z");
        private String name = "pay";
        private String first;
        private int version = 2;
        private String lastCall;
        private int deployments;

        Shop(Payroll payroll) {
            this.payroll = payroll;
            live("sale");
        }

        void live(String events) {
            for (String event : RuleTables.words(events)) {
                switch (event) {
                    case "call" -> call();
                    case "crash" -> crash(2);
                    case "pay" -> pay();
                    case "month" -> now = now.plusMonths(1);
                    case "sale" -> payroll.query("INSERT INTO statement VALUES (?, 5)", JUNE);
                    case "archive" -> payroll.query("DELETE FROM statement");
                    case "rate" -> payroll.query("UPDATE advance SET amount = amount + 1");
                    case "earn" -> payroll.query("UPDATE earning SET amount = amount + 10");
                    case "join" -> payroll.query("INSERT INTO earning (id, payee, amount) VALUES (4, 'late', 1)");
                    case "lose" -> payroll.query("DELETE FROM payout WHERE period = ?", JUNE);
                    case "redo", "rerate" -> redo(event.equals("redo"));
                    case "restored" -> restore();
                    case "gap" -> note("~lost", "{\"since\": 1780000000, \"until\": \"2026-07-15T00:00:00Z\"}");
                    case "deploy" -> deploy();
                    case "v1", "v3" -> version = Integer.parseInt(event.substring(1));
                    case "renamed" -> name = "payouts";
                    case "first-07", "first-08" -> first = event.replace("first", "2026");
                    case "removed" -> payroll.query(INSERT + "SELECT run, 'removed', 0, 0, 'done', NULL, NULL, NULL "
                            + "FROM leasehold_job WHERE state = 'calendar'");
                    default -> options.add(event);
                }
            }
        }

        /** This process cannot get other code, so the record is given that of an earlier build. */
        private void deploy() {
            payroll.query("UPDATE leasehold_job SET last_position = replace(last_position, ?, ?)",
                    CodeDigest.ofApplication(), "build" + ++deployments);
        }

        private void redo(boolean keepsFormer) {
            if (keepsFormer) {
                payroll.query(INSERT + "SELECT ?, 'former', 0, 0, 'done', last_position, basis, fences FROM "
                        + "leasehold_job WHERE run = ? AND part = ''", KIND + "/~former/" + Payroll.NAME, Payroll.RUN);
            }
            options.remove("keeps");
            payroll.startOver();
        }

        private void note(String run, String text) {
            payroll.query(INSERT + "VALUES (?, 'lost', 0, 0, 'done', ?, NULL, NULL)", run, text);
        }

        private void restore() {
            String seal = payroll.client.job(name, JUNE).result().orElseThrow().seal();
            note(KIND + "/~lost/" + Payroll.NAME, "{\"seal\": \"" + seal + "\", \"former\": \"it had another seal\"}");
            redo(false);
        }

        private JobCall job() {
            JobCalendar calendar = JobCalendar.of(Every.MONTH, Objects.toString(first, JUNE), "UTC");
            String columns = options.contains("widened") ? "amount, period" : "amount";
            JobCall job = payroll.client.job(name, options.contains("short") ? calendar.lookBack(4) : calendar)
                    .watch(period -> new Query("SELECT " + columns + " FROM statement WHERE period = ?",
                            new Object[] {period.name()}))
                    .watch("SELECT amount FROM advance")
                    .output("payout.period").seal("payee", "amount").version(version);
            if (options.contains("carries")) {
                job.watch("SELECT amount FROM payout WHERE period < ?", period -> List.of(period.name()));
            }
            return options.contains("keeps") ? job.keep("payout") : job;
        }

        private void call() {
            now = now.plusMinutes(30); // This ends any pause between two comparisons.
            payroll.kit.setTime(now.toInstant());
            payroll.positions.clear();
            try {
                lastCall = job().execute(payroll::pay) + (payroll.positions.contains(0) ? " anew" : "");
            } catch (LeaseException refusal) {
                lastCall = Reason.of(refusal).code();
            }
            if (options.contains("apart")) {
                payroll.client.holdingJobs.clear();
            }
        }

        private void crash(int position) {
            payroll.hooks.put(position, () -> {
                throw new Payroll.Crash();
            });
            try {
                call();
            } catch (Payroll.Crash crash) {
                lastCall = "crashed";
            }
            payroll.hooks.clear();
        }

        private String pay() {
            JobCall release = payroll.client.job("send-" + name).after(name);
            try {
                return (first == null ? release : release.first(first)).release("transfers", result -> true).name();
            } catch (LeaseException refusal) {
                return Reason.of(refusal).code();
            }
        }

        private String doubts() {
            String period = payroll.query("SELECT max(period) FROM payout").get(0);
            String codes = payroll.client.job(name, period).result().orElseThrow().doubts().stream()
                    .map(doubt -> Reason.parse(doubt).code())
                    .collect(Collectors.joining(" "));
            return codes.isEmpty() ? "-" : codes;
        }

        private String report(String period) {
            String report = Objects.toString(payroll.kit.report(KIND, "pay/" + period), "");
            return Objects.toString(Reason.parse(report).code(), "-");
        }
    }

    @TestFactory
    Stream<DynamicTest> contradictions() {
        return each("contradictions", 5, row -> {
            try (var payroll = new Payroll()) {
                var shop = new Shop(payroll);
                shop.live(row.get(0));
                assertEquals(row.subList(1, 5), List.of(shop.lastCall, shop.doubts(), shop.report(JUNE), shop.pay()));
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> aRestoredPeriodNamesThePayeesWhoDiffer() {
        return each("restores", 3, row -> {
            try (var payroll = new Payroll()) {
                var shop = new Shop(payroll);
                payroll.earn(row.get(0));
                shop.live("call pay");
                payroll.send(new Sender(payroll::accept));
                payroll.earn(row.get(1));
                shop.live("restored call");
                Reason doubt = payroll.client.job("pay", JUNE).result().orElseThrow().doubts().stream()
                        .map(Reason::parse).filter(one -> one.code().equals("restore_differs"))
                        .findFirst().orElseThrow();
                String[] parts = doubt.text().split("; ", 2);
                assertEquals(row.get(2), parts.length > 1 ? parts[1] : "-");
            }
        });
    }

    @Test
    void anOrdinaryYearRaisesNoAlarm() {
        var dice = new Random(Long.parseLong(Objects.toString(System.getenv("LEASE_TEST_SEED"), "1")));
        try (var payroll = new Payroll()) {
            var shop = new Shop(payroll);
            shop.live("carries");
            for (int month = 0; month < 12; month++) {
                for (int crashes = dice.nextInt(3); crashes > 0; crashes--) {
                    shop.crash(dice.nextInt(4));
                    shop.live(List.of("rate", "deploy", "deploy rate").get(dice.nextInt(3)));
                }
                shop.live("call rate deploy call");
                assertEquals(List.of("-", "FINISHED"), List.of(shop.doubts(), shop.pay()));
                payroll.query("INSERT INTO earning (id, payee, amount) VALUES (?, ?, 1)", 4 + month, "new" + month);
                shop.live("month");
            }
            for (String period : payroll.query("SELECT DISTINCT period FROM payout")) {
                assertEquals("-", shop.report(period));
            }
            assertEquals(102, payroll.send().split(" ").length);
        }
    }

    /** Returns the digest of a web application that has the file in a jar or in a folder. */
    private String digestWith(String file, String content, boolean isInJar) throws IOException {
        Path path = Files.createTempDirectory(folder, "a host");
        if (isInJar) {
            path = path.resolve("shop.jar");
            try (var jar = new ZipOutputStream(Files.newOutputStream(path))) {
                jar.putNextEntry(new ZipEntry(file));
                jar.write(content.getBytes());
            }
        } else {
            Files.writeString(path.resolve(file), content);
        }
        ClassLoader own = Thread.currentThread().getContextClassLoader();
        try (var loader = new URLClassLoader(new URL[] {path.toUri().toURL()})) {
            Thread.currentThread().setContextClassLoader(loader);
            return CodeDigest.ofApplication();
        } finally {
            Thread.currentThread().setContextClassLoader(own);
        }
    }

    @Test
    void aBuildsDigestHasItsCodeButNeitherItsPlaceNorItsSettings() throws IOException {
        for (boolean isInJar : List.of(false, true)) {
            assertNotEquals(digestWith("Fee.class", "0.7", isInJar), digestWith("Fee.class", "0.6", isInJar));
            assertEquals(digestWith("shop.properties", "a", isInJar), digestWith("shop.properties", "b", isInJar));
        }
    }
}
