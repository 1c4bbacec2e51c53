package shop;

import java.math.BigDecimal;
import java.util.List;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;

interface Payouts extends JpaRepository<Payout, Long> {
    @Query("SELECT COALESCE(SUM(revenue), 0) FROM Payout WHERE period = :period")
    BigDecimal revenue(String period);

    @Query("SELECT COALESCE(SUM(amount), 0) FROM Payout WHERE period = :period")
    BigDecimal amount(String period);

    @Query("SELECT DISTINCT period FROM Payout ORDER BY period DESC LIMIT 12")
    List<String> latestPeriods();
}
