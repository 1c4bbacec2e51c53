package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Payroll.RUN;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Wire;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a release and a Sender write down and tell the coordinator, beside the decisions of transfers.txt. */
class TransferRecordsTest {
    private static final String ANN = RUN + "/ann";

    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    private void release(String rows, String... sealOptions) {
        payroll.seal(rows, "amount", sealOptions);
        payroll.kit.dismissDoubts(KIND, NAME);
        assertEquals("FINISHED", payroll.release());
    }

    private String recorded(String columns) {
        return String.join("; ", payroll.query("SELECT " + columns + " FROM leasehold_transfer ORDER BY payee"));
    }

    /** Returns what the coordinator is told after one attempt. */
    private JsonNode attempt(Sender sender) {
        payroll.send(sender);
        return payroll.item.verdict.data();
    }

    private Sender paying(String receipt) {
        return new Sender(transfer -> receipt);
    }

    private Sender throwing(Exception error) {
        return new Sender(transfer -> {
            throw error;
        });
    }

    private void remember(JsonNode fields) {
        payroll.kit.forward("transfers");
        payroll.backend.decisions.rows.get("transfers/" + ANN).remembered = fields;
    }

    private String note() {
        return payroll.query("SELECT last_position FROM leasehold_job WHERE run LIKE '%~released%'").get(0);
    }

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
                payroll.query("SELECT payee, amount FROM leasehold_due ORDER BY 1"));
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
    void theTablesOfAnOldReleaseServePlainTransfersOnly() {
        release("ann 70");
        payroll.query("ALTER TABLE leasehold_transfer DROP COLUMN currency, payment, keyed_at, verdict, noticed");
        payroll.query("DROP TABLE leasehold_return");
        assertContains("keysLast needs the newer columns", attempt(paying("r-1").keysLast(Duration.ofDays(1))));
        assertEquals("ann=70", payroll.send());
        assertFinding("record_outdated", "a return", () -> payroll.notice(ANN, "r-1", null));
        assertFinding("record_outdated", "a return", () -> payroll.notice(null, "r-1", null));
        payroll.startOver();
        assertFinding("record_outdated", "a seal's currency", () -> release("ann 70", "per", "currency"));
        assertEquals(List.of(),
                payroll.query("SELECT 1 FROM information_schema.tables WHERE table_name = 'LEASEHOLD_RETURN'"));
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

    @Test
    void aStopIsNamedAsTheReason() {
        release("ann 5");
        remember(Wire.object().put("stopped", true));
        assertContains("an operator has stopped it", attempt(paying("r-1")));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', value = {"   | 70.00 was sent, and 80.00 is due | 10.00", "4 | so 6.00 is left | 10.00",
        "unknown | look for any that you have booked | 10.00", "10 | 70.00 was sent, and 80.00 is due |"})
    void aDifferenceSaysWhatIsLeftToBook(String booked, String words, String difference) {
        release("ann 70");
        payroll.send();
        payroll.startOver();
        release("ann 80");
        remember(Wire.object().put("booked", booked));
        payroll.send();
        assertContains(words, recorded("detail"));
        assertEquals(difference, payroll.item.transferReport.get("difference").textValue());
    }

    @Test
    void aDifferenceNamesThePaymentInTheOtherCurrency() {
        release("ann 70");
        payroll.send();
        payroll.startOver();
        release("ann 5 currency=USD", "per", "currency");
        payroll.send();
        assertContains("70.00 was sent, and 5.00 USD is due", recorded("detail"));
    }

    @Test
    void anOpenPaymentIsNotRepeatedIfThePayeeWasPaidInAnotherCurrency() {
        release("ann 70; ann 5 currency=USD", "per", "currency");
        payroll.send(throwing(new IOException()));
        payroll.startOver();
        release("ann 5 currency=USD", "per", "currency");
        assertEquals("", payroll.send(new Sender(payroll::accept).find(transfer -> null)));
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

    @Test
    void aNoticeNeedsTheBanksIdAndIsStoredOnce() {
        release("ann 70");
        attempt(paying("r-1"));
        assertRefused("needs the bank's id", () -> payroll.notice(ANN, " ", null));
        assertRefused("the reference null or the bank's id 'r-9'", () -> payroll.notice(null, "r-9", null));
        payroll.notice(ANN, "r-1", "");
        assertContains("[payee_changed]", attempt(paying("r-2").payee("note")));
        payroll.kit.retry("transfers", ANN);
        assertEquals(2, attempt(paying("r-2")).path("payment").asInt());
        assertEquals("returned null", recorded("state, detail"));
        payroll.notice(ANN, "r-1", "again");
        assertEquals("dead", payroll.kit.state("transfers", ANN));
    }

    @Test
    void aNoticeWithAnotherIdDisputesThePaymentThatItsReferenceNames() {
        release("ann 70");
        attempt(paying("r-1"));
        payroll.notice(ANN, "r-1", null);
        payroll.send();
        payroll.kit.retry("transfers", ANN);
        attempt(paying("r-2"));
        payroll.notice(ANN + "/payment-2", "other", null);
        payroll.send();
        assertEquals("disputed 3 r-2", recorded("state, payment, receipt"));
    }

    @Test
    void aNoticeAboutAnUpheldPaymentTakesItsNewNumber() {
        release("ann 70");
        attempt(paying("r-1"));
        payroll.query("INSERT INTO leasehold_return VALUES (?, 'ann', 1, 'wrong', '', 'operator', 'sent')", RUN);
        payroll.notice(ANN, "wrong", null);
        payroll.notice(ANN, "other", null);
        assertEquals(List.of("1 wrong", "2 other"),
                payroll.query("SELECT payment, receipt FROM leasehold_return ORDER BY 1"));
    }

    @ParameterizedTest
    @CsvSource({"begun, 60, undecided 60 3 null", "begun, , undecided 0 3 null",
        "confirmed, , sent 70.00 3 paid_elsewhere"})
    void aRestoredRecordCatchesUpWithTheCoordinatorsPayment(String nextState, String amount, String expected) {
        release("ann 70");
        attempt(paying("r-1"));
        payroll.notice(ANN, "r-1", null);
        payroll.query("UPDATE leasehold_return SET sequel = ?", nextState);
        remember(Wire.object().put("payment", 2).put("key_number", 3).put("amount", amount));
        assertEquals("", payroll.send());
        assertEquals(expected, recorded("state, amount, key_number, verdict"));
    }
}
