package royalties;

import jakarta.persistence.AssociationOverride;
import jakarta.persistence.Entity;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;

@Entity
@AssociationOverride(name = "shares",
        joinTable = @JoinTable(name = "video_share", joinColumns = @JoinColumn(name = "contract_id")))
class VideoContract extends Contract {}
