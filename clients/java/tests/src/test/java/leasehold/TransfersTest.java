package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import leasehold.internal.basis.Digests;
import leasehold.internal.jdbc.Dialect;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Every row of transfers.txt, and what a Sender has committed when it calls the bank. */
class TransfersTest {
    private static final String REFERENCE = Payroll.RUN + "/ann";
    private static final Map<String, Exception> ERRORS = Map.of("refused", new TransferRefusedException("closed"),
            "unavailable", new BankUnavailableException("down"), "error", new IOException());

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
            payroll.backend.decisions.obtain("transfers", REFERENCE, true);
        }
        if (!record.equals("-")) {
            storeRecord(payroll, record, 0);
        }
        List<String> calls = new ArrayList<>();
        payroll.send(senderOf(found, answer, calls));

        payroll.query("SELECT * FROM statement").forEach(booked -> calls.add("write"));
        List<String> after = payroll.query("SELECT state, amount FROM leasehold_transfer").stream()
                .map(row -> row.split(" ")).map(row -> row[0]
                        + (new BigDecimal(row[1]).compareTo(new BigDecimal(amount)) == 0 ? "" : " other")).toList();
        String code = payroll.item.verdict.data().path("code").asText("");
        return List.of(RuleTables.cellOf(calls), RuleTables.cellOf(after),
                (payroll.kit.state("transfers", REFERENCE).replace("ready", "later") + " " + code).strip());
    }

    private static Sender senderOf(String found, String answer, List<String> calls) {
        Sender sender = new Sender(transfer -> {
            calls.add(Map.of(keyOf(0), "send", keyOf(1), "send+").get(transfer.key().substring(0, 8)));
            return answerWith(answer, null);
        }).record((connection, transfer, receipt) -> {
            Dialect.query(connection, "INSERT INTO statement VALUES ('booked', 1)");
            answerWith(answer.equals("broken") ? "error" : "ok", null);
        });
        return found.equals("-") ? sender : sender.find(transfer -> {
            calls.add("find");
            return answerWith(found, found.equals("found") ? "receipt" : null);
        });
    }

    private static String answerWith(String answer, String receipt) throws Exception {
        if (ERRORS.containsKey(answer)) {
            throw ERRORS.get(answer);
        }
        return receipt;
    }

    private static String keyOf(int number) {
        return Digests.hash(number + " " + REFERENCE).substring(0, 8);
    }

    private static void storeRecord(Payroll payroll, String record, long fence) {
        payroll.query("INSERT INTO leasehold_transfer (run, payee, state, amount, sends, generation, fence, "
                + "key_number, failures) VALUES (?, 'ann', ?, ?, ?, ?, ?, 0, 0)", Payroll.RUN, record.split(" ")[0],
                record.contains("other") ? "60" : record.contains("negative") ? "-5" : "70",
                record.contains("spent") ? 25 : 0, record.contains("earlier") ? 0 : 1, fence);
    }
}
