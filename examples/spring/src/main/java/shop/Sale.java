package shop;

import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;
import java.math.BigDecimal;
import java.time.Instant;

@Entity
class Sale {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    private Long id;

    @ManyToOne(fetch = FetchType.LAZY, optional = false)
    private Seller seller;

    @Column(precision = 15, scale = 2)
    private BigDecimal amount;

    /** When the row was written. So a sale that is reported late is paid with the next month. */
    private Instant bookedAt;

    protected Sale() {}

    Sale(Seller seller, BigDecimal amount, Instant bookedAt) {
        this.seller = seller;
        this.amount = amount;
        this.bookedAt = bookedAt;
    }
}
