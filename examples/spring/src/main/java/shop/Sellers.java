package shop;

import jakarta.persistence.LockModeType;
import java.util.Optional;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Lock;

interface Sellers extends JpaRepository<Seller, Long> {
    /** Hibernate writes all columns. Without the lock, a new picture could bring an old account back. */
    @Lock(LockModeType.PESSIMISTIC_WRITE)
    Optional<Seller> findForUpdateById(long id);
}
