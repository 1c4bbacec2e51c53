package leasehold;

import static leasehold.Payroll.RUN;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import leasehold.internal.link.Wire;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How a notice of a return finds its payment, and what the record says afterwards. */
class TransferReturnsTest extends TransferFixture {
    @Test
    void aReturnAfterARedoShowsWhatIsDueNow() {
        release("ann 70");
        attempt(paying("r-1"));
        payroll.startOver();
        release("ann 80");
        payroll.send();
        payroll.notice(ANN, "r-1", null);
        payroll.send();
        assertEquals("80.00", payroll.item.payload().path("amount").asText());
        assertEquals("returned 80.00", recorded("state, amount"));
    }

    @Test
    void theNoticeWithThePaymentsIdCountsBeforeAnother() {
        release("ann 70");
        attempt(paying("r-1"));
        payroll.notice(ANN, "another", "mistaken");
        payroll.notice(ANN, "r-1", "closed");
        payroll.send();
        assertEquals("returned closed", recorded("state, detail"));
    }

    @Test
    void anUpheldPaymentKeepsItsReceiptAfterARestore() {
        release("ann 70");
        attempt(paying("r-1"));
        payroll.notice(ANN, "r-1", null);
        payroll.query("UPDATE leasehold_return SET sequel = 'confirmed'");
        payroll.query("INSERT INTO leasehold_return VALUES (?, 'ann', 1, '', '', 'operator', 'sent')", RUN);
        remember(Wire.object().put("payment", 2).put("amount", "70.00"));
        assertEquals("", payroll.send());
        assertEquals("sent 2 r-1", recorded("state, payment, receipt"));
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
        attempt(paying("r-2"));
        assertEquals(2, payroll.item.transferReport.path("payment").asInt());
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
        "confirmed, , undecided 0 3 paid_elsewhere"})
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
