package leasehold.internal.files;

import java.util.List;
import leasehold.Store;

/** Which names a store may change before it opens a file. */
enum Spelling {
    EXACT,
    /** Only untidy ones, and those that lead through a link. */
    PATHS,
    ANY;

    /** What {@link #isUntidy} finds, for LIKE. */
    static final List<String> UNTIDY_PATTERNS = List.of(".%", "/%", "%.", "%/", "%./%", "%//%", "%\\%");

    static Spelling of(Store store) {
        if (store instanceof FolderStore) {
            return PATHS;
        }
        try {
            Class<?> owner = store.getClass().getMethod("canonicalKey", String.class).getDeclaringClass();
            return owner == Store.class ? EXACT : ANY;
        } catch (NoSuchMethodException hidden) { // as in a native image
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
