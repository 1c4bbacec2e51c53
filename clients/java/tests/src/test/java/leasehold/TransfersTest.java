package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.sql.Connection;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.stream.Stream;
import leasehold.internal.basis.Digests;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Wire;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Every row of transfers.txt, and what a Sender has committed when it calls the bank. */
class TransfersTest {
    private static final String REFERENCE = Payroll.RUN + "/ann";
    private static final Duration KEYS_LAST = Duration.ofDays(1);
    private static final Map<String, Exception> ERRORS = Map.of("refused", new TransferRefusedException("closed"),
            "unavailable", new BankUnavailableException("down"), "error", new IOException(),
            "closed", BankUnavailableException.withNewKey("outside business hours"));
    /** What the coordinator remembers. The record has the fence 1. */
    private static final Map<String, JsonNode> REMEMBERED = Map.of(
            "retried", Wire.object().put("reopened", true).put("retried_after", 1),
            "used", Wire.object().put("reopened", true).put("retried_after", 0),
            "stopped", Wire.object().put("stopped", true),
            "copied", Wire.object().put("payment", 2).put("amount", "60"),
            "uncopied", Wire.object().put("payment", 2),
            "outdated", begunCopy(2),
            "paid", begunCopy(2).put("spent", true),
            "current", begunCopy(1));

    private static ObjectNode begunCopy(long reportedFence) {
        return Wire.object().put("payment", 1).put("amount", "70").put("reported_fence", reportedFence)
                .put("sendable_since", Instant.now().getEpochSecond() - 60);
    }

    @TestFactory
    Stream<DynamicTest> transfers() {
        return RuleTables.each("transfers", 7, row -> {
            try (var payroll = new Payroll()) {
                assertEquals(row.subList(4, 7), attempt(payroll, row.get(0), row.get(1), row.get(2), row.get(3)));
            }
        });
    }

    @Test
    void aSenderThatDiesInTheCallHasCommittedThatItBegan() {
        afterRelease(payroll -> {
            assertEquals("ann=70", payroll.send(new Sender(transfer -> {
                payroll.kit.expire("transfers", REFERENCE);
                return payroll.accept(transfer);
            })));
            assertEquals(List.of("begun"), payroll.query("SELECT state FROM leasehold_transfer"));
            assertEquals("ann=70", payroll.send());
            assertEquals(List.of("undecided"), payroll.query("SELECT state FROM leasehold_transfer"));
        });
    }

    @Test
    void aSenderWhoseRecordIsLostInTheCallReportsThatItBegan() {
        afterRelease(payroll -> {
            payroll.send(new Sender(transfer -> {
                payroll.query("DELETE FROM leasehold_transfer");
                return payroll.accept(transfer);
            }));
            assertEquals("begun", payroll.item.transferReport.path("state").asText());
            assertEquals(payroll.item.fence(), payroll.item.transferReport.path("fence").asLong());
        });
    }

    private static void noteGap(Payroll payroll) {
        payroll.query("UPDATE leasehold_job SET last_position = ? WHERE run LIKE '%~released%'",
                "{\"sendable_since\": 1780000000}");
    }

    @Test
    void aPaymentThatBothCopiesHaveLostIsFoundAlthoughThePayeeIsHeld() {
        afterRelease(payroll -> {
            noteGap(payroll);
            Sender sender = new Sender(payroll::accept).find(transfer -> "r-1").hold((connection, transfer) -> "held");
            assertEquals("", payroll.send(sender));
            assertEquals(List.of("sent"), payroll.query("SELECT state FROM leasehold_transfer"));
        });
    }

    @Test
    void aPaymentByHandDuringARedoIsBookedWithItsPayeeAndCurrency() {
        try (var payroll = new Payroll()) {
            payroll.seal("ann 70", "amount", "per", "currency");
            payroll.release();
            payroll.startOver();
            storeRecord(payroll, "confirmed", 0);
            payroll.query("UPDATE leasehold_transfer SET payee = 'ann/KRW'");
            List<String> booked = new ArrayList<>();
            payroll.send(new Sender(payroll::accept)
                    .record((connection, transfer, receipt) -> booked.add(transfer.payee() + transfer.currency())));
            assertEquals(List.of("annKRW"), booked);
        }
    }

    @Test
    void aSenderThatLosesItsLeaseInFindDoesNotSend() {
        afterRelease(payroll -> assertEquals("", payroll.send(new Sender(payroll::accept).find(transfer -> {
            payroll.kit.expire("transfers", REFERENCE);
            return null;
        }))));
    }

    @Test
    void aSenderWithASuccessorDoesNotSend() {
        afterRelease(payroll -> {
            storeRecord(payroll, "unsent", Long.MAX_VALUE);
            assertEquals("", payroll.send());
        });
    }

    @Test
    void aLostAnswerIsRepeatedUnderItsKeyIfTheBankRemembersKeys() {
        afterRelease(payroll -> {
            Sender sender = new Sender(transfer -> {
                payroll.accept(transfer);
                return answerWith(payroll.bank.size() == 1 ? "error" : "ok", null);
            }).keysLast(KEYS_LAST);
            Stream.of(sender, sender, sender).forEach(payroll::send);
            assertEquals(List.of(payroll.bank.get(0), payroll.bank.get(0)), payroll.bank);
            assertEquals(List.of("sent"), payroll.query("SELECT state FROM leasehold_transfer"));
        });
    }

    @Test
    void aHeldPayeeIsPaidOnceTheHoldIsCleared() {
        afterRelease(payroll -> {
            Sender holding = new Sender(payroll::accept).hold((connection, transfer) -> "unverified");
            assertEquals("", payroll.send(holding) + payroll.send(holding));
            assertEquals("ann=70", payroll.send());
        });
    }

    @Test
    void aWorkerThatDiesBeforeItListsAReturnDoesNotCountAsAnOperator() {
        afterRelease(payroll -> {
            storeRecord(payroll, "returned second", 0);
            payroll.kit.forward("transfers");
            payroll.backend.decisions.rows.get("transfers/" + REFERENCE).attempt = 1;
            assertEquals("", payroll.send());
        });
    }

    @Test
    void aNoticeThatIsRepeatedDoesNotReopenTheSecondPayment() {
        afterRelease(payroll -> {
            List<String> booked = new ArrayList<>();
            Sender sender = new Sender(transfer -> "r-" + (payroll.bank.add(transfer) ? payroll.bank.size() : 0))
                    .returned((connection, transfer, reason) -> booked.add(transfer.reference() + " " + reason));
            BiFunction<String, String, String> notice = (receipt, reason) -> {
                payroll.notice(REFERENCE, receipt, reason);
                payroll.send(sender);
                return payroll.kit.state("transfers", REFERENCE);
            };
            assertThrows(IllegalArgumentException.class, () -> payroll.notice(REFERENCE, "r-1", null));
            assertThrows(IllegalArgumentException.class, () -> payroll.notice("po_1", "r-1", null));
            payroll.send(sender);
            assertEquals("dead", notice.apply("r-1", "closed"));
            payroll.kit.retry("transfers", REFERENCE);
            payroll.send(sender);
            assertEquals("finished finished", notice.apply("r-1", null) + " " + notice.apply("its-payout", null));
            assertEquals(List.of(REFERENCE, REFERENCE + "/payment-2"),
                    payroll.bank.stream().map(Transfer::reference).toList());
            assertEquals("dead", notice.apply("r-2", null));
            assertEquals(List.of(REFERENCE + " closed", REFERENCE + "/payment-2 "), booked);
        });
    }

    @Test
    void aNoticeWithoutTheWholeReferenceFindsTheOnePaymentWithItsId() {
        try (var payroll = new Payroll()) {
            payroll.seal("ann 70; bo 1; cy 1", "amount");
            payroll.release();
            Sender sender = new Sender(transfer -> "r-" + transfer.amount().intValue());
            payroll.send(sender);
            var refusal = assertThrows(IllegalArgumentException.class, () -> payroll.notice(null, "r-1", null));
            assertTrue(refusal.getMessage().startsWith("several payments"));
            for (String reference : new String[] {null, "3f2a9c"}) {
                payroll.notice(reference, "r-70", null);
                payroll.send(sender);
                assertEquals(List.of("returned", "sent", "sent"),
                        payroll.query("SELECT state FROM leasehold_transfer ORDER BY payee"));
            }
        }
    }

    @Test
    void findIsToldWhenTheLostRequestMayHaveLeft() {
        afterRelease(payroll -> {
            storeRecord(payroll, "begun old", 0);
            payroll.send(new Sender(payroll::accept)
                    .findSince((transfer, since) -> Duration.between(since, Instant.now()).toHours() + " hours"));
            assertEquals(List.of("12 hours"), payroll.query("SELECT receipt FROM leasehold_transfer"));
        });
    }

    @Test
    void aPeriodThatWasSealedWithAnotherPayeeReachesNoFunction() {
        afterRelease(payroll -> {
            assertEquals("", payroll.send(new Sender(payroll::accept).payee("note")));
            assertTrue(payroll.item.verdict.data().path("reason").asText().endsWith("[payee_changed]"));
            payroll.kit.retry("transfers", REFERENCE);
            assertEquals("ann=70", payroll.send(new Sender(payroll::accept).payee("payout.\"Payee\"")));
        });
    }

    @Test
    void aSenderWithoutAPayeeRefusesAJobThatHasChangedItsColumn() {
        afterRelease(payroll -> {
            assertEquals("ann=70", payroll.send());
            payroll.client.job("pay", "2026-07").reads("contract/*").output("payout.period").seal("currency", "amount")
                    .execute(payroll::pay);
            payroll.client.job("send", "2026-07").after("pay").release("transfers", result -> true);
            assertEquals("ann=70", payroll.send());
            assertTrue(payroll.item.verdict.data().path("reason").asText().contains("both payee and currency"));
            payroll.kit.retry("transfers", "settlement/pay/2026-07/KRW");
            assertEquals("KRW=70 ann=70", payroll.send(new Sender(payroll::accept).payee("currency")));
        });
    }

    @Test
    void aRedoWithAnotherPayeeDoesNotPayEverybodyAgain() {
        afterRelease(payroll -> {
            payroll.send();
            payroll.startOver();
            payroll.job().seal("currency", "amount").execute(payroll::pay);
            payroll.kit.dismissDoubts(Payroll.KIND, "pay/" + Payroll.JUNE);
            assertEquals("FINISHED", payroll.release());
            assertEquals("ann=70", payroll.send(new Sender(payroll::accept).payee("currency")));
        });
    }

    @Test
    void onlyARequestWithoutAConnectionCertainlyHasNotLeft() {
        assertTrue(BankUnavailableException.neverConnected(new RuntimeException(new ConnectException())));
        assertFalse(BankUnavailableException.neverConnected(new RuntimeException(new SocketTimeoutException())));
    }

    private static void afterRelease(Consumer<Payroll> test) {
        try (var payroll = new Payroll()) {
            payroll.seal("ann 70", "amount");
            assertEquals("FINISHED", payroll.release());
            test.accept(payroll);
        }
    }

    /** The calls, the record afterwards, and the item's ending. */
    private static List<String> attempt(Payroll payroll, String record, String due, String found, String answer) {
        String amount = due.matches("redone|unsent") ? "70" : due;
        payroll.seal(due.equals("unsent") ? "bo 0" : "ann " + amount, "amount");
        payroll.release();
        if (due.equals("redone")) {
            payroll.editRecord("state = 'mixed'");
        } else if (due.equals("unsent")) {
            payroll.query("UPDATE leasehold_due SET payee = 'ann', amount = '70'");
            payroll.send();
            payroll.backend.decisions.obtain("transfers", REFERENCE, true).payload = Wire.object();
        }
        if (!record.startsWith("-")) {
            storeRecord(payroll, record, 1);
        }
        payroll.kit.forward("transfers");
        payroll.backend.decisions.rows.get("transfers/" + REFERENCE).remembered = RuleTables.words(record).stream()
                .filter(REMEMBERED::containsKey).findFirst().map(REMEMBERED::get).orElse(null);
        List<String> calls = new ArrayList<>();
        payroll.send(senderOf(found, answer, calls));

        calls.addAll(payroll.query("SELECT period FROM statement ORDER BY 1 DESC"));
        List<String> after = payroll.query("SELECT state, amount, payment, key_number FROM leasehold_transfer").stream()
                .map(row -> row.split(" ")).map(row -> row[0]
                        + (new BigDecimal(row[1]).compareTo(new BigDecimal(amount)) == 0 ? "" : " other")
                        + Map.of("1", "", "2", " second", "3", " third").get(row[2])
                        + (answer.equals("closed") && !row[3].equals("0") ? " rekeyed" : "")).toList();
        String code = payroll.item.verdict.data().path("code").asText("");
        var state = Map.of("finish", "finished", "release", "later", "fail", "dead").get(payroll.item.verdict.verb());
        boolean isPaidOtherwise = state.equals("finished") && RuleTables.cellOf(after).startsWith("sent other");
        List<String> comparisons = payroll.query("SELECT 1 FROM leasehold_job WHERE run LIKE '%~differences%'");
        if (isPaidOtherwise && !comparisons.isEmpty()) {
            code = "differs";
        }
        return List.of(RuleTables.cellOf(calls), RuleTables.cellOf(after), (state + " " + code).strip());
    }

    private static Sender senderOf(String found, String answer, List<String> calls) {
        var names = Map.of(keyOf(0, ""), "send", keyOf(1, ""), "send+", keyOf(0, "/payment-2"), "send2");
        Sender sender = new Sender(transfer -> {
            calls.add(names.get(transfer.key().substring(0, 8)));
            return answerWith(answer, null);
        }).hold((connection, transfer) -> switch (answer) {
            case "held" -> "unverified";
            case "cancelled" -> throw new TransferCancelledException("void");
            case "unsure" -> throw new IOException();
            default -> null;
        }).record((connection, transfer, receipt) -> write(connection, "write", answer))
                .returned((connection, transfer, reason) -> write(connection, "return", answer));
        return found.equals("-") ? sender : found.equals("keys") ? sender.keysLast(KEYS_LAST) : sender.find(any -> {
            calls.add("find");
            return answerWith(found, found.equals("none") ? null : "r-" + found);
        });
    }

    private static void write(Connection connection, String what, String answer) throws Exception {
        Dialect.query(connection, "INSERT INTO statement VALUES (?, 1)", what);
        answerWith(answer.equals("broken") ? "error" : "ok", null);
    }

    private static String answerWith(String answer, String receipt) throws Exception {
        if (ERRORS.containsKey(answer)) {
            throw ERRORS.get(answer);
        }
        return receipt;
    }

    private static String keyOf(int number, String ending) {
        return Digests.hash(number + " " + REFERENCE + ending).substring(0, 8);
    }

    /** As tests/clients/support/transfer_rules.py. */
    private static void storeRecord(Payroll payroll, String record, long fence) {
        List<String> words = RuleTables.words(record);
        BiFunction<Map<String, Object>, Object, Object> choose = (values, otherwise) -> words.stream().skip(1)
                .filter(values::containsKey).findFirst().map(values::get).orElse(otherwise);
        long now = Instant.now().getEpochSecond();
        Object sequel = choose.apply(Map.of("resent", "begun", "repaid", "confirmed", "doubted", "disputed"), null);
        boolean isCertain = words.contains("certain") || sequel != null;
        boolean isNoticed = words.contains("noticed") || isCertain;
        int payment = words.contains("second") || words.contains("upheld") ? 2 : 1;
        payroll.query("INSERT INTO leasehold_transfer (run, payee, state, amount, sends, fence, "
                + "key_number, failures, receipt, payment, keyed_at, verdict, noticed) "
                + "VALUES (?, 'ann', ?, ?, ?, ?, ?, 0, ?, ?, ?, ?, ?)", Payroll.RUN, words.get(0),
                choose.apply(Map.of("other", "60", "negative", "-5", "lost", "0"), "70"),
                choose.apply(Map.of("spent", 25), 0), fence,
                choose.apply(Map.of("rekeyed", 1), 0),
                choose.apply(Map.of("same", "r-notice", "own", "r-own"), null), payment,
                choose.apply(Map.of("young", now - 60, "old", now - KEYS_LAST.toSeconds() / 2 - 60,
                        "future", now + 3600), null),
                choose.apply(Map.of("elsewhere", "paid_elsewhere", "upheld", "paid_elsewhere", "early", "stopped"),
                        null),
                isNoticed || payment == 2 ? 1 : 0);
        if (words.contains("gap")) {
            noteGap(payroll);
        }
        String notice = "INSERT INTO leasehold_return VALUES (?, 'ann', ?, ?, 'closed', ?, ?)";
        if (payment == 2) {
            payroll.query(notice, Payroll.RUN, 1, "r-returned", null, choose.apply(Map.of("upheld", "sent"), null));
        }
        if (isNoticed) {
            payroll.query(notice, Payroll.RUN, payment, "r-notice", isCertain ? "ann" : null, sequel);
        }
    }
}
