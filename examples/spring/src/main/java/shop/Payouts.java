package shop;

import java.math.BigDecimal;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;

interface Payouts extends JpaRepository<Payout, Long> {
    @Query("SELECT COALESCE(SUM(revenue), 0) FROM Payout WHERE period = :period")
    BigDecimal revenue(String period);

    @Query("SELECT COALESCE(SUM(amount), 0) FROM Payout WHERE period = :period")
    BigDecimal amount(String period);
}
