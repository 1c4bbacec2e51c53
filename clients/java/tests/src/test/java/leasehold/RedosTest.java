package leasehold;

import static java.util.stream.Collectors.partitioningBy;
import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.RuleTables.each;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.money.TransferRow;
import leasehold.internal.text.Reason;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Every row of redos.txt. tests/clients/money/test_seals_on_servers.py runs them on the servers. */
class RedosTest {
    private static final String JULY = "2026-07";

    @TestFactory
    Stream<DynamicTest> redos() {
        return each("redos", 4, row -> {
            try (var payroll = new Payroll()) {
                payroll.seal(row.get(0), "amount", "per", "currency");
                assertNull(payroll.job().sealedList().orElseThrow().preview());
                payroll.release();
                payroll.send(byName());
                if (row.get(0).contains("returned")) {
                    payroll.notice(Payroll.RUN + "/returned/KRW", "receipt", "closed");
                    payroll.send(byName());
                }
                payroll.query("UPDATE leasehold_transfer SET verdict = 'restored' WHERE payee = 'restored/KRW'");
                List<String> redos = List.of(row.get(1).split(" then "));
                for (String redo : redos.subList(0, redos.size() - 1)) {
                    payroll.startOver();
                    payroll.seal(redo, "amount", "per", "currency");
                    payroll.release();
                    payroll.send(byName());
                }
                payroll.startOver();
                payroll.seal(redos.get(redos.size() - 1), "amount", "per", "currency");
                ReleasePreview preview = payroll.job().sealedList().orElseThrow().preview();
                assertEquals(row.get(2), describe(preview));
                releaseDespite(payroll, row.get(3));
                var isFiled = preview.toSend().stream().collect(partitioningBy(one -> one.payee().equals("filed")));
                assertEquals(describe(isFiled.get(false)), payroll.send().replace("KRW", ""));
                Stream<BigDecimal> amounts = Stream.concat(payroll.bank.stream().map(Transfer::amount),
                        isFiled.get(true).stream().map(SealedList.Payment::amount));
                assertEquals(amounts.reduce(BigDecimal::add).orElse(null), preview.totals().get("KRW"));
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> carriedAmounts() {
        return each("redos", 5, row -> {
            try (var payroll = new Payroll()) {
                boolean isPaid = row.get(3).contains("paid");
                payroll.seal(row.get(1), "amount");
                payroll.release(result -> isPaid);
                payroll.earn(row.get(2));
                payroll.client.job("pay", JULY).reads("contract/*").output("payout.period").seal("payee", "amount")
                        .execute(payroll::pay);
                payroll.client.job("send", JULY).after("pay").release("transfers", result -> isPaid);
                payroll.send(byName());
                payroll.startOver();
                // The kit's jobs do not see their tables, so the row's fact takes the place of what July has stored.
                payroll.query("UPDATE leasehold_job SET last_position = REGEXP_REPLACE(last_position, ?, ?), state = ? "
                        + "WHERE part = '' AND run = ?", "output_use...[a-z]+", "output_use\":\"" + row.get(0),
                        row.get(3).contains("redone") ? "mixed" : "finished", KIND + "/pay/" + JULY);
                payroll.seal("ann 120", "amount");
                releaseDespite(payroll, row.get(4));
                assertEquals("ann=120", payroll.send());
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> paidAmountsThatMayBeCarried() {
        return each("redos", 3, row -> {
            try (var payroll = new Payroll()) {
                payroll.seal("ann 70; refused 9", "amount");
                if (row.get(0).contains("by-hand")) {
                    payroll.release(result -> false);
                    payroll.query("INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, "
                            + "sends, failures) VALUES (?, 'ann', 'confirmed', '70', 0, 0, 0, 0)",
                            KIND + "/pay/" + JUNE);
                } else {
                    payroll.release();
                    payroll.send(byName());
                }
                payroll.startOver();
                payroll.seal(row.get(1), "amount");
                payroll.query("UPDATE leasehold_job SET last_position = REGEXP_REPLACE(last_position, ?, ?) "
                        + "WHERE part = '' AND run = ?", "output_use...[a-z]+",
                        "output_use\":\"" + row.get(0).split(" ")[0], KIND + "/pay/" + JUNE);
                if (!row.get(2).equals("-")) {
                    assertEquals("NOT_READY", payroll.release());
                    payroll.kit.dismissDoubts(KIND, "pay/" + JUNE);
                }
                assertEquals("FINISHED", payroll.release());
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> paidMarks() {
        return each("redos", 2, row -> {
            try (var payroll = new Payroll()) {
                Sender sender = new Sender(payroll::accept)
                        .record((connection, transfer, receipt) -> Dialect.query(connection, row.get(0)));
                for (int amount : List.of(70, 80, 90)) {
                    payroll.earn("ann " + amount);
                    payroll.client.job("pay", JUNE).reads("contract/*").output("payout.period", "statement.period")
                            .seal("payee", "amount").execute(payroll::pay);
                    String plan = payroll.query("SELECT last_position FROM leasehold_job WHERE part = '' AND run = ?",
                            Payroll.RUN).get(0);
                    Matcher report = Pattern.compile("replaced the rows of (.*?) that").matcher(plan);
                    assertEquals(amount == 70 ? "-" : row.get(1), report.find() ? report.group(1) : "-");
                    assertEquals(List.of("FINISHED", "ann=70"), List.of(payroll.release(), payroll.send(sender)));
                    payroll.startOver();
                }
            }
        });
    }

    @Test
    void aPaymentThatIsRecordedAfterTheRedoHoldsItsRelease() {
        try (var payroll = new Payroll()) {
            payroll.seal("refused 70", "amount");
            payroll.release();
            payroll.send(byName());
            payroll.startOver();
            payroll.seal("cy 70", "amount");
            payroll.query("UPDATE leasehold_transfer SET state = 'confirmed', verdict = 'paid_elsewhere'");
            assertEquals(List.of("NOT_READY", ""), List.of(payroll.release(), payroll.send()));
            payroll.kit.dismissDoubts(KIND, "pay/" + JUNE);
            assertEquals(List.of("FINISHED", "cy=70"), List.of(payroll.release(), payroll.send()));
        }
    }

    @Test
    void aPaymentWhoseAmountARestoreHasLostCountsAsReleased() {
        try (var payroll = new Payroll()) {
            payroll.seal("lost 70", "amount");
            payroll.release();
            payroll.send(byName());
            payroll.query("UPDATE leasehold_transfer SET amount = '0'");
            payroll.startOver();
            payroll.seal("cy 70", "amount");
            releaseDespite(payroll, "redo_overpays");
        }
    }

    private static Sender byName() {
        return new Sender(transfer -> switch (fateOf(transfer)) {
            case "refused" -> throw new TransferRefusedException("closed");
            case "lost" -> throw new Payroll.Crash();
            case "filed", "restored" -> TransferRow.UNEXPORTED;
            default -> "receipt";
        }).hold((connection, transfer) -> fateOf(transfer).equals("held") ? "unverified" : null);
    }

    private static String fateOf(Transfer transfer) {
        return "USD".equals(transfer.currency()) ? "paid" : transfer.payee();
    }

    private static void releaseDespite(Payroll payroll, String doubt) {
        List<String> codes = payroll.job().result().orElseThrow().doubts().stream()
                .map(text -> Reason.parse(text).code()).toList();
        assertEquals(RuleTables.words(doubt), codes);
        if (!codes.isEmpty()) {
            assertEquals(List.of("NOT_READY", ""), List.of(payroll.release(), payroll.send()));
            payroll.kit.dismissDoubts(KIND, "pay/" + JUNE);
        }
        assertEquals("FINISHED", payroll.release());
    }

    private static String describe(ReleasePreview preview) {
        return Stream.of(Map.entry("to_send", preview.toSend()), Map.entry("added", preview.added()),
                        Map.entry("stopped", preview.stopped()), Map.entry("paid", preview.paid()),
                        Map.entry("perhaps_paid", preview.perhapsPaid()), Map.entry("overpaid", preview.overpaid()),
                        Map.entry("underpaid", preview.underpaid()))
                .filter(member -> !member.getValue().isEmpty())
                .map(member -> member.getKey() + " " + describe(member.getValue())).collect(Collectors.joining("; "));
    }

    private static String describe(List<SealedList.Payment> payments) {
        return payments.stream().map(payment -> payment.payee() + "="
                        + payment.amount().stripTrailingZeros().toPlainString() + payment.currency())
                .collect(Collectors.joining(" ")).replace("KRW", "");
    }
}
