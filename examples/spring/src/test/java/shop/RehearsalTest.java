package shop;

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
class RehearsalTest {
    @Autowired TestLeasehold leasehold;
    @Autowired Royalties royalties;
    @Autowired Sellers sellers;
    @Autowired Sales sales;
    @Autowired Payouts payouts;

    @Test
    void survivesCrashesAndEdits() throws Exception {
        for (int n = 0; n < 1100; n++) { // three chunks
            Seller seller = sellers.save(new Seller("seller " + n, "account-" + n, new BigDecimal("0.7")));
            sales.save(new Sale(seller, BigDecimal.valueOf(100 + n), Instant.parse("2026-06-15T00:00:00Z")));
        }
        leasehold.setTime(Instant.parse("2026-07-02T00:00:00Z")); // June is due
        leasehold.rehearse(payouts::deleteAllInBatch, royalties::settle);
    }

    @AfterEach
    void emptyTables() {
        payouts.deleteAllInBatch();
        sales.deleteAllInBatch();
        sellers.deleteAllInBatch();
    }
}
