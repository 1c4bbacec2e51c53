package shop;

import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import jakarta.persistence.UniqueConstraint;
import java.math.BigDecimal;

@Entity
@Table(uniqueConstraints = @UniqueConstraint(columnNames = {"period", "seller_id"}))
class Payout {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    private Long id;

    private String period;

    private long sellerId;

    @Column(precision = 15, scale = 2)
    private BigDecimal revenue;

    @Column(precision = 5, scale = 4)
    private BigDecimal rate;

    @Column(precision = 15, scale = 2)
    private BigDecimal amount;

    protected Payout() {}

    Payout(String period, Earnings earnings) {
        this.period = period;
        sellerId = earnings.sellerId();
        revenue = earnings.revenue();
        rate = earnings.rate();
        amount = earnings.royalty();
    }

    long getSellerId() {
        return sellerId;
    }

    BigDecimal getAmount() {
        return amount;
    }
}
