package leasehold.internal.files;

import com.fasterxml.jackson.databind.JsonNode;
import leasehold.Store;
import leasehold.internal.link.Wire;

/**
 * What a Deleter with a quarantine does in the store. The rules are in tests/clients/rules/deletions.txt. The store
 * alone says where a file is, so each step can be repeated after a crash or a restore of the database.
 */
public final class Quarantine {
    /** The payload of the outbox's row that ends a quarantine. */
    public static final JsonNode PURGE = Wire.object().put("leasehold.purge", true);
    static final String FOLDER = ".quarantine/";

    /** The reason may be null. */
    public record Fate(String name, String reason, boolean needsPurge) {}

    private Quarantine() {}

    /** A copy never replaces a file that has its key now, and still waits for its purge. */
    public static Fate keep(Store store, String key, String reason, boolean isPurge) throws Exception {
        if (!store.exists(FOLDER + key)) {
            return new Fate("kept", reason, false);
        }
        if (!store.exists(key)) {
            store.move(FOLDER + key, key);
            return new Fate("restored", reason, false);
        }
        if (isPurge) {
            store.delete(FOLDER + key);
        }
        return new Fate("kept", reason, !isPurge);
    }

    public static Fate remove(Store store, String key, boolean isPurge) throws Exception {
        boolean isThere = store.exists(key);
        if (isPurge) {
            store.delete(FOLDER + key);
            return isThere ? new Fate("kept", "it is in the store again", false) : new Fate("deleted", null, false);
        }
        if (isThere) {
            store.move(key, FOLDER + key);
        }
        return new Fate("quarantined", isThere || store.exists(FOLDER + key) ? null : "the store did not have it",
                true);
    }
}
