package leasehold;

import java.nio.file.Path;
import java.time.Instant;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import leasehold.internal.files.FolderStore;

/** What a {@link Deleter} needs for its quarantine and its report. The quarantine is the folder .quarantine/. */
public interface Store {
    /** An object of a listing, with the time of its last change. */
    record Listed(String key, long size, Instant changed) {}

    /** A folder of a file system. Only its owner can enter the quarantine, so a web server's user cannot. */
    static Store of(Path folder) {
        return new FolderStore(folder);
    }

    /** Deletes the object. A missing object is no error. */
    void delete(String key) throws Exception;

    /** Tells whether the store has the object. It must throw if it cannot tell. */
    boolean exists(String key) throws Exception;

    /** Replaces the target. After a crash, the whole object must be under one of the keys, or under both. */
    void move(String source, String target) throws Exception;

    /** Passes on each object under the folder, which is "" or ends with /. */
    void list(String folder, Consumer<Listed> each) throws Exception;

    /** Creates a small object, with which a worker tests the quarantine and marks the store as its own. Optional. */
    default void putProbe(String key) throws Exception {
        throw new UnsupportedOperationException();
    }

    /**
     * The key under which {@link #list} has the file that this name opens, whether or not the file exists. Override it
     * if several names open one file. It must be quick, and return a name that it refuses unchanged.
     */
    default String canonicalKey(String name) {
        return name;
    }

    /** Passes on the key and id of each version with content whose key begins so, for an erasure. Optional. */
    default void storedVersions(String prefix, BiConsumer<String, String> each) throws Exception {
        throw new UnsupportedOperationException("it has no method storedVersions");
    }

    /** Deletes one of {@link #storedVersions} for good. */
    default void deleteStoredVersion(String key, String version) throws Exception {
        throw new UnsupportedOperationException("it has no method deleteStoredVersion");
    }
}
