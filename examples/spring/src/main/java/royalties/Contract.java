package royalties;

import jakarta.persistence.Id;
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

    /** Each payee's part of that, from 0 to 1. */
    abstract Map<String, BigDecimal> shares();
}
