package royalties;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.math.BigDecimal;

@Entity
class Sale {
    @Id
    long id;
    String period;
    String contractType;
    long contractId;
    BigDecimal amount;
}
