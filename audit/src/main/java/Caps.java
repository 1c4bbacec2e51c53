import java.util.HashMap;
import java.util.Map;

/**
 * I2: no grant takes a kind above its max_held. It follows the journal in order and keeps only the held leases of kinds
 * with a cap. Grants older than the journal are not counted, so it can miss a violation but not invent one.
 */
final class Caps {
    private final Cut cut;
    private final Report report;
    private final Map<String, Long> itemsByLease = new HashMap<>();
    private final Map<String, Long> itemsByKind = new HashMap<>();

    Caps(Cut cut, Report report) {
        this.cut = cut;
        this.report = report;
    }

    /** items: how many the row's lease holds if it is a grant. */
    void take(Row row, long items) {
        Cut.Kind kind = cut.kinds.get(row.kind);
        boolean isRepeated = row.is("restated") && !"recovered".equals(row.reason);
        if (kind == null || kind.maxHeld() == Fact.NONE || !row.changesLease || isRepeated) {
            return;
        }
        boolean isHeld = "held".equals(row.state);
        Long before = isHeld ? itemsByLease.put(row.lease(), items) : itemsByLease.remove(row.lease());
        long held = itemsByKind.merge(row.kind, (isHeld ? items : 0) - (before == null ? 0 : before), Long::sum);
        if (!row.isGrant || row.number <= kind.cappedAfter()) {
            return;
        }
        report.judged(Report.Invariant.I2);
        if (held > kind.maxHeld()) {
            report.broken(Report.Invariant.I2, row.number,
                    "%s was granted at number %d, which made %d held; the kind's max_held is %d",
                    row.lease(), row.number, held, kind.maxHeld());
        }
    }
}
