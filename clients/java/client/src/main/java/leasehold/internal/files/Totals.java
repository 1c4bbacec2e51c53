package leasehold.internal.files;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** The number and the bytes of the files in each group. */
final class Totals {
    private final Map<String, Long> counts = new TreeMap<>();
    private final Map<String, Long> sizes = new HashMap<>();

    void add(String group, long size) {
        counts.merge(group, 1L, Long::sum);
        sizes.merge(group, size, Long::sum);
    }

    Set<String> groups() {
        return counts.keySet();
    }

    long count(String group) {
        return counts.getOrDefault(group, 0L);
    }

    long size(String group) {
        return sizes.getOrDefault(group, 0L);
    }
}
