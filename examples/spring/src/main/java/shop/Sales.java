package shop;

import java.math.BigDecimal;
import java.time.Instant;
import java.util.List;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;

interface Sales extends JpaRepository<Sale, Long> {
    @Query("""
            SELECT new shop.Earnings(seller.id, seller.rate, SUM(sale.amount))
            FROM Sale sale JOIN sale.seller seller
            WHERE seller.id IN :sellers AND sale.bookedAt >= :start AND sale.bookedAt < :end
            GROUP BY seller.id, seller.rate ORDER BY seller.id""")
    List<Earnings> earnings(List<Long> sellers, Instant start, Instant end);

    @Query("SELECT COALESCE(SUM(amount), 0) FROM Sale WHERE bookedAt >= :start AND bookedAt < :end")
    BigDecimal revenue(Instant start, Instant end);
}
