package leasehold.internal.files;

import java.sql.Connection;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import leasehold.Deleter;

/** Asks the application which keys are in use. */
public final class Usage {
    /** As in the largest bundle. */
    public static final int KEYS_PER_QUESTION = 1000;

    private Usage() {}

    /**
     * The keys to keep, with the reason or null. A key is unused only if it was in a list for which nothing was found.
     * So no file is lost to an answer that is cut off, has another type, or is spelled as a lenient collation has it.
     */
    public static Map<String, String> among(Deleter.InUse inUse, Connection connection, List<String> keys)
            throws Exception {
        Map<String, String> used = new HashMap<>();
        Deque<List<String>> questions = new ArrayDeque<>(List.of(keys));
        while (!questions.isEmpty()) {
            List<String> asked = questions.pop();
            if (asked.isEmpty()) {
                continue;
            }
            Map<String, String> found = new HashMap<>();
            for (Object one : Objects.requireNonNull(inUse.find(connection, asked), "inUse has returned null")) {
                if (one instanceof Map.Entry<?, ?> pair) {
                    found.put(String.valueOf(pair.getKey()), pair.getValue() instanceof String why ? why : null);
                } else {
                    found.put(String.valueOf(one), null);
                }
            }
            List<String> named = asked.stream().filter(found::containsKey).toList();
            if (!named.isEmpty()) {
                named.forEach(key -> used.put(key, found.get(key)));
                questions.push(asked.stream().filter(key -> !found.containsKey(key)).toList());
            } else if (!found.isEmpty() && asked.size() == 1) {
                used.put(asked.get(0), null);
            } else if (!found.isEmpty()) {
                questions.push(asked.subList(0, asked.size() / 2));
                questions.push(asked.subList(asked.size() / 2, asked.size()));
            }
        }
        return used;
    }
}
