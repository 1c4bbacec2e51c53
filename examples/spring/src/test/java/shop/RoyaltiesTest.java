package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import java.math.BigDecimal;
import java.time.Instant;
import leasehold.TestLeasehold;
import leasehold.spring.InProcessLeasehold;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.TestPropertySource;

@SpringBootTest
@TestPropertySource("/test.properties")
@InProcessLeasehold
class RoyaltiesTest {
    @Autowired TestLeasehold leasehold;
    @Autowired Royalties royalties;
    @Autowired Sellers sellers;
    @Autowired Sales sales;
    @Autowired Payouts payouts;

    @Test
    void paysTheSalesOfJuneInSeoul() {
        Seller ann = sellers.save(new Seller("Ann", "account-1", new BigDecimal("0.5")));
        sell(ann, "1", "2026-05-31T14:59:59.999Z");
        sell(ann, "20", "2026-05-31T15:00:00Z");
        sell(ann, "300", "2026-06-30T14:59:59.999Z");
        sell(ann, "4000", "2026-06-30T15:00:00Z");
        assertJunePays(ann, "160.00");
    }

    @Test
    void roundsOnceAndSkipsSellersWithoutSales() {
        sellers.save(new Seller("Bob", "account-2", new BigDecimal("0.5")));
        Seller ann = sellers.save(new Seller("Ann", "account-1", new BigDecimal("0.5")));
        for (int n = 0; n < 5; n++) {
            sell(ann, "0.01", "2026-06-15T00:00:00Z");
        }
        assertJunePays(ann, "0.03");
    }

    @AfterEach
    void emptyTables() {
        payouts.deleteAllInBatch();
        sales.deleteAllInBatch();
        sellers.deleteAllInBatch();
    }

    private void sell(Seller seller, String amount, String time) {
        sales.save(new Sale(seller, new BigDecimal(amount), Instant.parse(time)));
    }

    private void assertJunePays(Seller seller, String amount) {
        leasehold.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        royalties.settle();
        assertThat(payouts.findAll()).extracting(Payout::getSellerId, Payout::getAmount)
                .containsExactly(tuple(seller.getId(), new BigDecimal(amount)));
    }
}
