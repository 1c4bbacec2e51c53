package shop;

import jakarta.persistence.LockModeType;
import java.util.List;
import java.util.Optional;
import org.springframework.data.domain.Limit;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Lock;
import org.springframework.data.jpa.repository.Query;

interface Sellers extends JpaRepository<Seller, Long> {
    @Query("SELECT id FROM Seller WHERE id > :after ORDER BY id")
    List<Long> idsAfter(long after, Limit limit);

    /** Hibernate writes all columns. Without the lock, a new picture could bring an old account back. */
    @Lock(LockModeType.PESSIMISTIC_WRITE)
    Optional<Seller> findForUpdateById(long id);
}
