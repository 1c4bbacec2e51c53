package leasehold;

import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Payroll.RUN;
import static leasehold.RuleTables.rows;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.fasterxml.jackson.databind.JsonNode;
import org.junit.jupiter.api.AfterEach;

/** Releases a period, and makes single attempts at its transfers. */
abstract class TransferFixture {
    static final String ANN = RUN + "/ann";

    final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    void release(String rows, String... sealOptions) {
        payroll.seal(rows, "amount", sealOptions);
        payroll.kit.dismissDoubts(KIND, NAME);
        assertEquals("FINISHED", payroll.release());
    }

    String recorded(String columns) {
        return String.join("; ", payroll.query("SELECT " + columns + " FROM leasehold_transfer ORDER BY payee"));
    }

    /** Returns what the coordinator is told after one attempt. */
    JsonNode attempt(Sender sender) {
        payroll.send(sender);
        return payroll.item.verdict.data();
    }

    Sender paying(String receipt) {
        return new Sender(transfer -> receipt);
    }

    Sender throwing(Exception error) {
        return new Sender(transfer -> {
            throw error;
        });
    }

    void remember(JsonNode fields) {
        payroll.kit.forward("transfers");
        payroll.backend.decisions.rows.get("transfers/" + ANN).remembered = fields;
    }

    String note() {
        return payroll.query("SELECT last_position FROM leasehold_job WHERE run LIKE '%~released%'").get(0);
    }
}
