package royalties;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Version;
import java.math.BigDecimal;

/** An ordinary entity: the guard needs no column or annotation. */
@Entity
class Contract {
    @Id
    long id;
    BigDecimal rate;
    BigDecimal sales;
    @Version
    Long version;
}
