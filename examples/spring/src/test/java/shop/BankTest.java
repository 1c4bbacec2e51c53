package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.math.BigDecimal;
import java.time.Duration;
import leasehold.BankUnavailableException;
import leasehold.Transfer;
import leasehold.TransferRefusedException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Two exceptions promise that nothing was paid. A wrong promise pays twice. */
class BankTest {
    private final FakeBank server = new FakeBank();
    private final Bank bank = new Bank(server.url(), Duration.ofSeconds(5));
    private final Transfer transfer =
            new Transfer("settlement/royalties/2026-06/17", "2026-06", "17", new BigDecimal("70.00"), "key");

    @Test
    void findsOnlyWhatWasPaid() {
        assertThat(bank.find(transfer)).isNull();
        assertThat(bank.pay("account-17", transfer)).isEqualTo("paid");
        assertThat(bank.find(transfer)).isEqualTo("found");
    }

    @Test
    void aClosedAccountIsRefused() {
        assertThatThrownBy(() -> bank.pay("closed", transfer)).isInstanceOf(TransferRefusedException.class);
    }

    @Test
    void aBankThatIsDownIsUnavailableAndFindsNoAnswer() {
        server.close();
        assertThatThrownBy(() -> bank.pay("account-17", transfer)).isInstanceOf(BankUnavailableException.class);
        assertThatThrownBy(() -> bank.find(transfer));
    }

    @ParameterizedTest
    @ValueSource(strings = {"silent", "broken", "moved"})
    void anUnclearAnswerPromisesNothing(String account) {
        assertThatThrownBy(() -> bank.pay(account, transfer))
                .isNotInstanceOfAny(TransferRefusedException.class, BankUnavailableException.class);
        assertThat(server.paid).hasSize(1);
    }

    @AfterEach
    void stopServer() {
        server.close();
    }
}
