package royalties;

import jakarta.persistence.AssociationOverride;
import jakarta.persistence.Entity;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;

@Entity
@AssociationOverride(name = "shares",
        joinTable = @JoinTable(name = "track_share", joinColumns = @JoinColumn(name = "contract_id")))
class TrackContract extends Contract {}
