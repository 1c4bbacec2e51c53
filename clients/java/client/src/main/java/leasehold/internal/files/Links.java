package leasehold.internal.files;

import java.io.File;
import java.util.ArrayList;
import java.util.List;
import leasehold.Store;

/** Follows symbolic links. Only a folder has any. */
public final class Links {
    /** At most this many links in a row are followed, because links can form a circle. */
    static final int MAX = 8;

    private Links() {}

    /** Returns the further objects that opening this key needs. The last has the content. The store may be null. */
    public static List<String> targetsOf(Store store, String key) {
        List<String> targets = new ArrayList<>();
        String target = targetOf(store, key);
        while (targets.size() < MAX && isFileOfStore(target)) {
            targets.add(target);
            target = targetOf(store, target);
        }
        return targets;
    }

    /** Returns a link's target, or null. A folder ends with a slash, and a place outside is an absolute path. */
    static String targetOf(Store store, String key) {
        return store instanceof FolderStore folder ? folder.paths().targetOf(key) : null;
    }

    static boolean isFolder(String target) {
        return target.isEmpty() || target.endsWith("/");
    }

    static boolean isFileOfStore(String target) {
        return target != null && !isFolder(target) && !new File(target).isAbsolute();
    }

    static boolean canOpen(Store store, String name) throws Exception {
        return store.exists(contentOf(store, name));
    }

    /** Returns the key of the object that has the content which this name opens. */
    static String contentOf(Store store, String name) {
        String key = store.canonicalKey(name);
        List<String> targets = targetsOf(store, key);
        return targets.isEmpty() ? key : targets.get(targets.size() - 1);
    }
}
