package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.RUN;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.stream.Stream;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Wire;
import leasehold.internal.money.TransferRow;
import leasehold.internal.money.TransferTables;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a release and a Sender write down and tell the coordinator, beside the decisions of transfers.txt. */
class TransferRecordsTest extends TransferFixture {
    @Test
    void aReleasePublishesWhatItHasEnqueued() {
        release("ann 1; bo 2; cy 0");
        assertEquals("""
                {"version":0,"totals":{"amount":"3.00"},"transfers":\
                {"kind":"transfers","prefix":"settlement/pay/2026-06/","last":"cy","count":2}}""",
                payroll.kit.result(KIND, "send/" + JUNE).toString());
    }

    @Test
    void aPayeeWhoIsDueNothingFinishesWithoutARecord() {
        release("ann 0");
        assertEquals("{amount=0}", payroll.client.job("send", JUNE).result().orElseThrow().totals().toString());
        assertContains("nothing_due", attempt(paying("r-1")));
        assertEquals("0", payroll.item.payload().path("amount").asText());
        assertFalse(payroll.item.payload().has("currency"));
    }

    @Test
    void aPaidTransferIsNotCountedAsOneWithNothingDue() {
        release("ann 70");
        JsonNode ending = attempt(paying("r-1"));
        assertEquals("finished", payroll.kit.state("transfers", ANN));
        assertFalse(String.valueOf(ending).contains("nothing_due"));
    }

    @Test
    void aRedoEnqueuesOnlyThePayeesThatDifferAndTheLast() {
        release("ann 1; bo 2; cy 3");
        payroll.send();
        payroll.startOver();
        release("ann 1; bo 5; cy 3");
        assertEquals(List.of("finished", "ready", "ready"),
                Stream.of("ann", "bo", "cy").map(payee -> payroll.kit.state("transfers", RUN + "/" + payee)).toList());
    }

    @Test
    void aPayeeOfAnEarlierCopyOrWithOnlyARecordBecomesDueNothing() {
        release("ann 1; bo 2");
        payroll.send();
        payroll.query("DELETE FROM leasehold_due WHERE payee = 'ann'");
        payroll.query("DELETE FROM leasehold_transfer WHERE payee = 'bo'");
        payroll.startOver();
        release("cy 3", "per", "currency");
        assertEquals(List.of("ann 0", "bo 0", "cy/KRW 3.00"),
                payroll.query("SELECT payee, amount FROM leasehold_due WHERE seal <> 'first' ORDER BY 1"));
        payroll.kit.forward("transfers");
        assertFalse(payroll.kit.payload("transfers", ANN).has("currency"));
    }

    @Test
    void aReleaseWithoutANoteCountsAsOneWithoutCurrencies() {
        release("ann 1");
        assertEquals("{\"payee\":\"payee\",\"redone\":false,\"currencies\":[\"\"]}", note());
        payroll.query("DELETE FROM leasehold_job WHERE run LIKE '%~released%'");
        payroll.startOver();
        release("ann 1", "per", "currency");
        assertEquals("{\"payee\":\"payee\",\"redone\":true,\"currencies\":[\"\",\"KRW\"]}", note());
    }

    @Test
    void aBrokenSealOfAnOldReleaseNamesBothCauses() {
        payroll.seal("ann 1", "SUM(amount)");
        payroll.editRecord("last_position = replace(last_position, 'seal_checked', 'a')");
        payroll.query("UPDATE payout SET amount = 2");
        assertContains("or version 0.6.0 has sealed them wrongly", payroll.release());
        assertEquals("unsendable", payroll.traffic.last("fail").path("code").asText());
        assertTrue(payroll.traffic.last("fail").path("reason").asText().startsWith("the rows of"));
    }

    @Test
    void marksThatARedoHasDiscardedAreReported() {
        release("ann 1");
        attempt(paying("r-1").record((connection, transfer, receipt) ->
                Dialect.query(connection, "UPDATE payout SET note = 'paid'")));
        payroll.startOver();
        release("ann 1");
        assertContains("[paid_marks_lost]", payroll.traffic.reported("changed"));
    }

    @Test
    void theTableOfAnOldReleaseIsRefusedAndNothingIsSent() {
        release("ann 70");
        payroll.query("ALTER TABLE leasehold_transfer DROP COLUMN seal, sent_at, account");
        assertContains("[record_outdated]", attempt(throwing(new IOException("the bank was called"))));
        assertEquals(List.of(), payroll.query("SELECT state FROM leasehold_transfer"));
        assertFinding("record_outdated", "leasectl apply", () -> payroll.notice(ANN, "r-1", null));
        assertFinding("record_outdated", "leasectl apply", () -> payroll.notice(null, "r-1", null));
        payroll.startOver();
        assertFinding("record_outdated", "leasectl apply", () -> release("ann 70"));
    }

    @Test
    void aFailureIsPutOffEverLongerAndItsTextStaysInTheDatabase() {
        release("ann 70");
        Sender sender = throwing(new IOException("account 123")).find(transfer -> null);
        assertEquals(1000, attempt(sender).path("delay_ms").asInt());
        JsonNode second = attempt(sender);
        assertEquals(2000, second.path("delay_ms").asInt());
        assertContains("send raised IOException at ", second);
        assertFalse(second.toString().contains("account"));
        assertEquals("begun 2 2 IOException: account 123", recorded("state, sends, failures, detail"));
    }

    @Test
    void anEmptyReceiptOrReasonIsAnError() {
        release("ann 70");
        attempt(paying("r-1").hold((connection, transfer) -> ""));
        assertContains("unsent IllegalArgumentException: hold returns", recorded("state, detail"));
        attempt(paying(""));
        assertContains("begun IllegalArgumentException: a receipt", recorded("state, detail"));
    }

    @Test
    void aHoldThatIsClearedLeavesNoFailures() {
        release("ann 70", "per", "currency");
        attempt(paying("r-1").hold((connection, transfer) -> "unverified"));
        assertEquals("held 1", recorded("state, failures"));
        attempt(paying("r-1"));
        assertEquals("sent 0", recorded("state, failures"));
        assertContains("\"currency\":\"KRW\",\"held\":true", payroll.item.payload());
    }

    @Test
    void aNegativeAmountIsNamedAsTheReason() {
        release("ann -5");
        assertContains("[amount_negative]", attempt(paying("r-1")));
    }

    /** A transfer that is listed for an operator keeps its place in the outbox, so a release cannot send it anew. */
    @Test
    void aNegativeAmountThatARedoCorrectsIsSentOnceAfterARetry() {
        release("ann -5");
        payroll.send();
        payroll.startOver();
        release("ann 70");
        assertEquals(List.of("", "dead"), List.of(payroll.send(), payroll.kit.state("transfers", ANN)));
        payroll.kit.retry("transfers", ANN);
        assertEquals(List.of("ann=70", "ann=70"), List.of(payroll.send(), payroll.send()));
    }

    @ParameterizedTest
    @CsvSource({"ann 80, 80.00", "ann 0, 0", ", 70.00"})
    void aRetryOfATransferThatHasLeftTheOutboxEnqueuesItAgain(String redo, String amount) {
        release("ann 70");
        attempt(throwing(new TransferRefusedException("closed")));
        payroll.startOver();
        if (redo != null) {
            release(redo);
        }
        synchronized (payroll.backend) {
            payroll.backend.outbox.clear();
        }
        payroll.kit.retry("transfers", ANN);
        assertEquals("", payroll.send());
        assertEquals("ready", payroll.kit.state("transfers", ANN));
        assertEquals("waiting", payroll.item.verdict.data().path("code").asText());
        assertEquals(amount, payroll.kit.payload("transfers", ANN).path("amount").asText());
    }

    @Test
    void anInterruptedCallIsRecordedAndLeavesTheThreadInterrupted() {
        release("ann 70");
        var interrupt = new InterruptedException();
        interrupt.setStackTrace(new StackTraceElement[0]);
        JsonNode ending = attempt(throwing(interrupt));
        assertTrue(Thread.interrupted());
        assertContains("send raised InterruptedException;", ending);
        assertEquals("begun 1", recorded("state, sends"));
    }

    @Test
    void aBookingThatFailsAfterItsCommitIsNotRepeated() {
        release("ann 70");
        Sender sender = paying("r-1").record((connection, transfer, receipt) -> {
            Dialect.query(connection, "INSERT INTO statement VALUES ('booked', 70)");
            connection.commit();
            throw new Payroll.Crash();
        });
        assertContains("perhaps in a hook after its commit", attempt(sender));
        payroll.send(sender);
        assertEquals(List.of("booked 70"), payroll.query("SELECT * FROM statement"));
    }

    @Test
    void aSenderThatLosesItsLeaseInHoldRecordsNothing() {
        release("ann 70");
        payroll.send(paying("r-1").hold((connection, transfer) -> {
            throw new LeaseLostException("lost", null);
        }));
        assertEquals("", recorded("state"));
    }

    @Test
    void aPaidTransferNeedsNoMatchingPayeeColumn() {
        release("ann 70");
        payroll.send();
        payroll.startOver();
        release("ann 70");
        payroll.send(paying("r-2").payee("note"));
        assertEquals("finished", payroll.kit.state("transfers", ANN));
    }

    @Test
    void aRefusalInOneCurrencyDoesNotStopAPaymentInAnother() {
        release("ann 70", "per", "currency");
        attempt(throwing(new TransferRefusedException("no such account")));
        payroll.startOver();
        release("ann 5 currency=USD", "per", "currency");
        assertEquals("ann=5USD", payroll.send());
    }

    @Test
    void aHeldPayeeWhomARedoOwesNothingIsNotListed() {
        release("ann 70");
        attempt(paying("r-1").hold((connection, transfer) -> "unverified"));
        payroll.startOver();
        release("ann 0");
        assertContains("nothing_due", attempt(paying("r-1")));
    }

    @Test
    void aReferenceOfAnotherPayeeGivesNoCurrency() {
        assertNull(new Transfer(ANN + "/KRW", JUNE, "bob", BigDecimal.ONE, "key").currency());
    }

    @Test
    void aStopIsNamedAsTheReason() {
        release("ann 5");
        remember(Wire.object().put("stopped", true));
        assertContains("an operator has stopped it", attempt(paying("r-1")));
    }

    @Test
    void aRefusalNamesThePaymentInTheOtherCurrency() {
        release("ann 70");
        payroll.send();
        payroll.startOver();
        release("ann 5 currency=USD", "per", "currency");
        assertContains("[currency_moved]", attempt(paying("r-2")));
        assertContains("may have moved paid money into it: 70.00 was sent", recorded("detail"));
    }

    @ParameterizedTest
    @CsvSource({", sent", "restored, refused"})
    void aTransferThatWaitsForAFileIsNoPaymentInTheOtherCurrency(String verdict, String state) {
        release("ann 70", "per", "currency");
        payroll.send(Sender.forBatchFiles());
        payroll.query("UPDATE leasehold_transfer SET verdict = ?", verdict);
        payroll.startOver();
        release("ann 5 currency=USD", "per", "currency");
        payroll.send();
        assertEquals(List.of(state), payroll.query("SELECT state FROM leasehold_transfer WHERE payee = 'ann/USD'"));
    }

    @Test
    void aSenderThatHasReadTheRecordBeforeAnExportDoesNotUndoIt() throws SQLException {
        release("ann 70");
        payroll.send(Sender.forBatchFiles());
        var tables = new TransferTables();
        try (Connection connection = Payroll.DATABASE.getConnection()) {
            TransferRow read = tables.read(connection, RUN, "", "ann").row();
            payroll.query("UPDATE leasehold_transfer SET receipt = 'first file', verdict = 'file'");
            assertTrue(tables.write(connection, RUN, "ann", read, read.takenOverBy(read.fence() + 1)));
        }
        assertEquals(List.of("first file file"), payroll.query("SELECT receipt, verdict FROM leasehold_transfer"));
    }

    @ParameterizedTest
    @CsvSource({"70, 70", "0, some"})
    void aRefusalSaysIfThePaymentInTheOtherCurrencyIsUncertain(String amount, String text) {
        release("ann 70", "per", "currency");
        payroll.query("INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures) "
                + "VALUES (?, 'ann/KRW', 'begun', ?, 0, 0, 0, 0)", RUN, amount);
        payroll.startOver();
        release("ann 5 currency=USD", "per", "currency");
        payroll.send();
        assertContains("perhaps " + text + " KRW was sent", recorded("detail"));
    }

    @Test
    void anOpenPaymentIsNotRepeatedIfThePayeeWasPaidInAnotherCurrency() {
        release("ann 70", "per", "currency");
        payroll.send();
        payroll.startOver();
        release("ann 70; ann 5 currency=USD", "per", "currency");
        payroll.send(throwing(new IOException()));
        payroll.startOver();
        release("ann 5 currency=USD", "per", "currency");
        assertEquals("ann=70KRW", payroll.send(new Sender(payroll::accept).find(transfer -> null)));
    }

    @Test
    void aRecordThatLeasectlWroteGetsTheCurrencyOfItsKey() {
        release("ann 70", "per", "currency");
        payroll.query("INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures) "
                + "VALUES (?, 'ann/KRW', 'confirmed', '70', 0, 0, 0, 0)", RUN);
        payroll.send();
        assertEquals("sent KRW", recorded("state, currency"));
    }

    @Test
    void aRecordThatChangesDuringTheCallIsNotOverwritten() {
        release("ann 70");
        assertContains("its record cannot be used", attempt(new Sender(transfer -> {
            payroll.query("UPDATE leasehold_transfer SET state = 'undecided'");
            return "r-1";
        })));
        assertEquals("undecided", recorded("state"));
    }
}
