package royalties;

import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Id;
import jakarta.persistence.MapKeyColumn;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.Version;
import java.math.BigDecimal;
import java.util.Map;

/** Ordinary entities: the guard needs no column or annotation. */
@MappedSuperclass
abstract class Contract {
    @Id
    long id;
    /** The percentage of a sale that is paid out. */
    BigDecimal rate;
    @Version
    Long version;
    @ElementCollection
    @MapKeyColumn(name = "payee")
    @Column(name = "ratio")
    private Map<String, BigDecimal> shares;

    /** Each payee's part of the payout, from 0 to 1. */
    Map<String, BigDecimal> shares() {
        return shares;
    }
}
