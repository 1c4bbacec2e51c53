package shop;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigDecimal;
import java.time.Instant;
import leasehold.TestLeasehold;
import leasehold.spring.InProcessLeasehold;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.test.context.TestPropertySource;

@SpringBootTest
@TestPropertySource("/test.properties")
@InProcessLeasehold
class TransfersTest {
    private static final FakeBank BANK = new FakeBank();

    @Autowired TestLeasehold leasehold;
    @Autowired Royalties royalties;
    @Autowired Transfers transfers;
    @Autowired JdbcTemplate jdbc;
    @Autowired Sellers sellers;
    @Autowired Sales sales;

    @DynamicPropertySource
    static void useFakeBank(DynamicPropertyRegistry properties) {
        properties.add("shop.bank-url", BANK::url);
        properties.add("shop.bank-timeout", () -> "5s");
    }

    @AfterAll
    static void stopBank() {
        BANK.close();
    }

    @Test
    void paysEachSellerOnceAfterTheApproval() {
        String open = transferTo("open");
        String silent = transferTo("silent");
        String closed = transferTo("closed");
        leasehold.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        royalties.settle();
        approve("an old seal");
        transfers.release();
        assertThat(leasehold.state("settlement", "send-royalties/2026-06")).isNotEqualTo("finished");

        approve(leasehold.client().job("royalties", "2026-06").sealedList().orElseThrow().seal());
        transfers.release();
        assertThat(leasehold.await("transfers", open)).isEqualTo("finished");
        assertThat(leasehold.await("transfers", silent)).isEqualTo("finished");
        assertThat(leasehold.await("transfers", closed)).isEqualTo("dead");
        assertThat(BANK.paid).containsExactlyInAnyOrder(
                new Bank.Order("open", new BigDecimal("70.00"), open),
                new Bank.Order("silent", new BigDecimal("70.00"), silent));
    }

    private void approve(String seal) {
        jdbc.update("INSERT INTO approval (seal, approver) VALUES (?, 'ann')", seal);
    }

    /** Adds a seller who has earned 70 in June, and returns the reference of the seller's transfer. */
    private String transferTo(String account) {
        Seller seller = sellers.save(new Seller("a seller", account, new BigDecimal("0.7")));
        sales.save(new Sale(seller, new BigDecimal("100"), Instant.parse("2026-06-15T00:00:00Z")));
        return "settlement/royalties/2026-06/" + seller.getId();
    }
}
