package leasehold.internal.files;

/**
 * What a worker has decided for a key.
 *
 * @param reason may be null
 * @param successor the new name of the file's row if the file is kept because that name opens nothing, or else null
 * @param isLost whether the worker would have kept the file, but the file is gone
 * @param isPostponed whether the search has kept the file from its purge
 */
public record Fate(String name, String reason, boolean needsPurge, String successor, boolean isLost,
        boolean isPostponed) {
    public static final Fate DELETED = new Fate("deleted", null);

    public Fate(String name, String reason) {
        this(name, reason, false, null, false, false);
    }

    static Fate lost(String reason) {
        return new Fate("kept", reason, false, null, true, false);
    }

    public static Fate postponed(String reason) {
        return new Fate("quarantined", reason, false, null, false, true);
    }

    Fate withPurge() {
        return new Fate(name, reason, true, successor, isLost, isPostponed);
    }

    public Fate forSuccessor(String newName) {
        return new Fate(name, reason, false, newName, isLost, isPostponed);
    }
}
