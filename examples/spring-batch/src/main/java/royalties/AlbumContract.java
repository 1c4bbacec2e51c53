package royalties;

import jakarta.persistence.AssociationOverride;
import jakarta.persistence.Entity;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;

@Entity
@AssociationOverride(name = "shares",
        joinTable = @JoinTable(name = "album_share", joinColumns = @JoinColumn(name = "contract_id")))
class AlbumContract extends Contract {}
