package leasehold.internal.job.store;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Set;
import leasehold.internal.link.Wire;

/**
 * What the releases of a period remember across its redos. It is the JSON in the row of {@link JobStore#ofReleaseNote},
 * and only this class knows the keys. Immutable.
 */
public final class ReleaseNote {
    /** Among the currencies, this stands for a seal that names none. */
    public static final String NO_CURRENCY = "";

    private final ObjectNode json;

    private ReleaseNote(ObjectNode json) {
        this.json = json;
    }

    /** The note is empty if the row is null. */
    public static ReleaseNote of(JobRow row) {
        return new ReleaseNote(StoredJson.positionOf(row));
    }

    /** Returns the seal's column for the payee under which the period was first paid, or null if that is unknown. */
    public String payeeColumn() {
        return json.path("payee").textValue();
    }

    /** Tells whether the period has been released with more than one seal. */
    public boolean isRedone() {
        return json.path("redone").asBoolean();
    }

    /** Returns every currency that any release of the period has had. */
    public List<String> currencies() {
        return StoredJson.textsIn(json.path("currencies"));
    }

    /** Tells whether a Sender must still find out which tables its {@code record} writes. */
    public boolean awaitsMarks() {
        return !json.isEmpty() && !json.has("marked");
    }

    /** Returns the tables of the output that a Sender's {@code record} has changed. */
    public List<String> markedTables() {
        return StoredJson.textsIn(json.path("marked"));
    }

    /** Returns the {@link Plan#firstFence} of the output in which {@code record} has changed rows. */
    public long markedSince() {
        return json.path("marked_since").asLong();
    }

    /** Returns since when a release that a restore has lost may have paid the period, or else the highest number. */
    public long sendableSince() {
        return json.path("sendable_since").asLong(Long.MAX_VALUE);
    }

    public ReleaseNote withSendableSince(long epochSecond) {
        return new ReleaseNote(json.deepCopy().put("sendable_since", epochSecond));
    }

    public ReleaseNote withMarks(List<String> tables, long firstFence) {
        ObjectNode next = json.deepCopy().put("marked_since", firstFence);
        tables.forEach(next.putArray("marked")::add);
        return new ReleaseNote(next);
    }

    /** Returns the note of a new release. It keeps only the marked tables, and without any a Sender looks again. */
    public ReleaseNote forNextRelease(String payeeColumn, boolean isRedone, Set<String> currencies) {
        ObjectNode next = Wire.object().put("payee", payeeColumn).put("redone", isRedone);
        currencies.forEach(next.putArray("currencies")::add);
        if (!markedTables().isEmpty()) {
            next.set("marked", json.get("marked"));
            next.set("marked_since", json.get("marked_since"));
        }
        return new ReleaseNote(next);
    }

    public String toJson() {
        return json.toString();
    }

    public JobRow toRow() {
        return new JobRow(0, 0, RowState.Period.FINISHED.stored(), toJson(), null, null);
    }
}
