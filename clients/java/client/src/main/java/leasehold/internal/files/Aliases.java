package leasehold.internal.files;

import java.io.IOException;
import java.sql.Connection;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.Deleter;
import leasehold.Store;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.text.Say;

/**
 * The other names under which a row can open a file. A store tells which file a name means, but an index can only be
 * asked for names. So a survey collects the store's links and the ways in which the columns spell their folders. Each
 * check then looks those names up too.
 */
public final class Aliases {
    private static final Pattern PART = Pattern.compile("[^/\\\\]*[/\\\\]|[^/\\\\]+");

    private final Store store;
    /** These two have, for a key or one of its folders, what a name can have in that place. */
    private final Map<String, Set<String>> links = new HashMap<>();
    private final Map<String, Set<String>> spellings = new HashMap<>();
    private final Set<String> linkKeys = new HashSet<>();

    /** It knows only the links. */
    Aliases(Store store) throws IOException {
        this.store = store;
        if (store instanceof FolderStore folder) {
            folder.links((link, target) -> {
                links.computeIfAbsent(target, any -> new HashSet<>()).add(link);
                linkKeys.add(link);
            });
        }
    }

    public static Aliases survey(Store store, DeleterContext.Database database, List<Column> columns, Scope scope)
            throws Exception {
        var aliases = new Aliases(store);
        Spelling spelling = Spelling.of(store);
        if (spelling != Spelling.EXACT && !columns.isEmpty()) {
            database.inTransaction(connection -> {
                for (Column column : columns) {
                    column.unusual(connection, scope, spelling, aliases::learn);
                }
            });
        }
        return aliases;
    }

    /** The keys whose files are used under any name, with the reason or null. */
    public Map<String, String> findUsed(Deleter.InUse inUse, Connection connection, List<String> keys)
            throws Exception {
        Map<String, String> used = Usage.among(inUse, connection, keys);
        Map<String, List<String>> keysByName = new TreeMap<>();
        for (String key : keys) {
            if (used.get(key) == null) {
                namesOf(key).forEach(name -> keysByName.computeIfAbsent(name, any -> new ArrayList<>()).add(key));
            }
        }
        List<String> names = List.copyOf(keysByName.keySet());
        int size = Math.max(keys.size(), Usage.KEYS_PER_QUESTION);
        for (int at = 0; at < names.size(); at += size) {
            List<String> asked = names.subList(at, Math.min(names.size(), at + size));
            Usage.among(inUse, connection, asked).forEach((name, column) -> {
                String reason = column == null ? null : Say.NAMED_OTHERWISE.of(column, name);
                keysByName.get(name).forEach(key -> used.putIfAbsent(key, reason));
            });
        }
        return used;
    }

    boolean isLink(String key) {
        return linkKeys.contains(key);
    }

    boolean isTarget(String key) {
        return links.containsKey(key);
    }

    /** Whether a link leads to the file, or to one of its folders. */
    boolean isLinked(String key) {
        return !rewritten(Set.of(key), links).isEmpty();
    }

    /** Only the beginnings that differ are kept, so all names with ./ are one entry. */
    private void learn(String name) {
        Deque<String> spelled = partsOf(name);
        Deque<String> plain = partsOf(store.canonicalKey(name));
        while (!spelled.isEmpty() && spelled.getLast().equals(plain.peekLast())) {
            spelled.removeLast();
            plain.removeLast();
        }
        if (!spelled.isEmpty() || !plain.isEmpty()) {
            spellings.computeIfAbsent(String.join("", plain), any -> new HashSet<>()).add(String.join("", spelled));
        }
    }

    /** The other names that need this key's file. */
    private Set<String> namesOf(String key) {
        Set<String> newest = Set.of(store.canonicalKey(key));
        Set<String> names = new HashSet<>(newest);
        for (int round = 0; round < Links.MAX && !newest.isEmpty(); round++) {
            newest = rewritten(newest, links);
            newest.removeAll(names);
            names.addAll(newest);
        }
        names.addAll(rewritten(names, spellings));
        names.removeIf(name -> name.equals(key) || !OutboxTable.isKey(name));
        return names;
    }

    private static Set<String> rewritten(Set<String> keys, Map<String, Set<String>> beginnings) {
        Set<String> names = new HashSet<>();
        for (String key : beginnings.isEmpty() ? Set.<String>of() : keys) {
            for (int end : Stream.concat(Stream.of(0), PART.matcher(key).results().map(MatchResult::end)).toList()) {
                for (String other : beginnings.getOrDefault(key.substring(0, end), Set.of())) {
                    names.add(other + key.substring(end));
                }
            }
        }
        return names;
    }

    private static Deque<String> partsOf(String name) {
        return new ArrayDeque<>(PART.matcher(name).results().map(MatchResult::group).toList());
    }
}
