package royalties;

import jakarta.persistence.EntityManager;
import java.math.BigDecimal;
import java.util.Map;
import java.util.Optional;
import org.springframework.stereotype.Repository;
import org.springframework.transaction.annotation.Transactional;

/** Knows nothing of settlements. The database refuses an edit while one runs. */
@Repository
class Contracts {
    private static final Map<String, Class<? extends Contract>> TYPES =
            Map.of("album", AlbumContract.class, "track", TrackContract.class, "video", VideoContract.class);

    private final EntityManager entities;

    Contracts(EntityManager entities) {
        this.entities = entities;
    }

    Optional<Contract> find(String type, long id) {
        return Optional.ofNullable(TYPES.get(type)).map(known -> entities.find(known, id));
    }

    /** False if there is no such contract. */
    @Transactional
    boolean setRate(String type, long id, BigDecimal rate) {
        return find(type, id).map(contract -> contract.rate = rate).isPresent();
    }

    /** False if there is no such contract. */
    @Transactional
    boolean setShares(String type, long id, Map<String, BigDecimal> shares) {
        Optional<Contract> found = find(type, id);
        found.ifPresent(contract -> {
            contract.shares().keySet().retainAll(shares.keySet());
            contract.shares().putAll(shares);
        });
        return found.isPresent();
    }
}
