package royalties;

import jakarta.persistence.CollectionTable;
import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Entity;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.MapKeyColumn;
import java.math.BigDecimal;
import java.util.Map;

@Entity
class AlbumContract extends Contract {
    @ElementCollection
    @CollectionTable(name = "album_share", joinColumns = @JoinColumn(name = "contract_id"))
    @MapKeyColumn(name = "payee")
    @Column(name = "ratio")
    private Map<String, BigDecimal> shares;

    @Override
    Map<String, BigDecimal> shares() {
        return shares;
    }
}
