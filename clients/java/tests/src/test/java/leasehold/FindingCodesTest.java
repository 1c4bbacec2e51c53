package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Refusals.assertFinding;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.sql.SQLException;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A finding's code is a field, so the application's own texts are never taken for one. */
class FindingCodesTest {
    @ParameterizedTest
    @ValueSource(strings = {"uk_payout", "too_late"})
    void aConstraintsNameIsNoFinding(String constraint) {
        try (var payroll = new Payroll()) {
            var error = assertThrows(LeaseException.class, () -> payroll.job().execute(job -> job.step("pay", () -> {
                throw new SQLException("duplicate key; constraint [" + constraint + "]");
            })));
            assertTrue(error.getMessage().endsWith("[" + constraint + "]"));
            assertEquals(Optional.empty(), error.finding());
        }
    }

    @Test
    void aFindingOutlastsAWrapper() {
        try (var payroll = new Payroll()) {
            payroll.job().execute(payroll::pay);
            LeaseException unsealed = assertThrows(LeaseException.class, () -> payroll.job().sealedList());
            JobCall other = payroll.client.job("other", JUNE).reads();
            assertFinding("unsendable", "without a seal", () -> other.execute(job -> job.step("wrap", () -> {
                throw new IOException(unsealed);
            })));
        }
    }

    @Test
    void aFindingQuotesTheApplicationsTextWhole() {
        try (var payroll = new Payroll()) {
            assertFinding("check_failed", "unpaid: [ann], after done", () -> payroll.job().execute(job -> {
                payroll.pay(job);
                job.check(() -> {
                    throw new AssertionError("unpaid: " + List.of("ann"));
                });
            }));
        }
    }
}
