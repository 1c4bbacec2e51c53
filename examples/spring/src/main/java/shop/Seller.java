package shop;

import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import java.math.BigDecimal;
import leasehold.spring.StoredFile;

@Entity
class Seller {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    private Long id;

    private String name;

    private String account;

    /** The seller's share of a sale, such as 0.7. */
    @Column(precision = 5, scale = 4)
    private BigDecimal rate;

    @StoredFile(delay = "${shop.file-delay:604800}s") // a week, unless a trial sets SHOP_FILE_DELAY
    private String picture;

    protected Seller() {}

    Seller(String name, String account, BigDecimal rate) {
        this.name = name;
        this.account = account;
        this.rate = rate;
    }

    Long getId() {
        return id;
    }

    String getName() {
        return name;
    }

    String getAccount() {
        return account;
    }

    void setAccount(String account) {
        this.account = account;
    }

    String getPicture() {
        return picture;
    }

    void setPicture(String picture) {
        this.picture = picture;
    }
}
