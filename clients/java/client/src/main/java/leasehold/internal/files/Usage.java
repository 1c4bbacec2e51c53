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
    /** The largest bundle has as many keys. */
    public static final int KEYS_PER_QUESTION = 1000;

    private Usage() {}

    /**
     * Returns the keys to keep, each with its reason or null. The rules are in tests/clients/rules/answers.txt.
     * A key is unused only if it was in a list for which nothing was found.
     * So no file is lost to an answer that is cut off, has another type, or is spelled as a lenient collation has it.
     */
    public static Map<String, String> findUsed(Deleter.InUse inUse, Connection connection, List<String> keys)
            throws Exception {
        Map<String, String> used = new HashMap<>();
        Deque<List<String>> questions = new ArrayDeque<>(List.of(keys));
        while (!questions.isEmpty()) {
            List<String> asked = questions.pop();
            Map<String, String> found = asked.isEmpty() ? Map.of() : ask(inUse, connection, asked);
            if (found.isEmpty()) {
                continue;
            }
            List<String> named = asked.stream().filter(found::containsKey).toList();
            if (!named.isEmpty()) {
                named.forEach(key -> used.put(key, found.get(key)));
                questions.push(asked.stream().filter(key -> !found.containsKey(key)).toList());
            } else if (asked.size() == 1) {
                used.put(asked.get(0), null);
            } else {
                questions.push(asked.subList(0, asked.size() / 2));
                questions.push(asked.subList(asked.size() / 2, asked.size()));
            }
        }
        return used;
    }

    /** The application may answer with keys, or with map entries of a key and its reason. */
    private static Map<String, String> ask(Deleter.InUse inUse, Connection connection, List<String> keys)
            throws Exception {
        Map<String, String> found = new HashMap<>();
        for (Object item : Objects.requireNonNull(inUse.find(connection, keys), "inUse has returned null")) {
            if (item instanceof Map.Entry<?, ?> entry) {
                found.put(String.valueOf(entry.getKey()), entry.getValue() instanceof String reason ? reason : null);
            } else {
                found.put(String.valueOf(item), null);
            }
        }
        return found;
    }
}
