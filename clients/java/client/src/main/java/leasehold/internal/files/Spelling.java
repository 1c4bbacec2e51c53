package leasehold.internal.files;

import java.util.List;
import leasehold.Store;

/** Which names a store may change before it opens a file. */
enum Spelling {
    EXACT,
    /** The store changes only untidy names, and names that lead through a link. */
    PATHS,
    ANY;

    /** These LIKE patterns match the names that {@link #isUntidy} accepts. */
    static final List<String> UNTIDY_PATTERNS = List.of(".%", "/%", "%.", "%/", "%./%", "%//%", "%\\%");

    static Spelling of(Store store) {
        if (store instanceof FolderStore) {
            return PATHS;
        }
        try {
            Class<?> owner = store.getClass().getMethod("canonicalKey", String.class).getDeclaringClass();
            return owner == Store.class ? EXACT : ANY;
        } catch (NoSuchMethodException hidden) { // A native image may hide the method.
            return ANY;
        }
    }

    static boolean isUntidy(String name) {
        return name.contains("./") || name.contains("//") || name.contains("\\")
                || name.startsWith(".") || name.startsWith("/") || name.endsWith(".") || name.endsWith("/");
    }

    boolean mayChange(String name) {
        return this == ANY || this == PATHS && isUntidy(name);
    }
}
