package leasehold.internal.files;

import java.io.File;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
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
import leasehold.Store;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.text.Messages;

/**
 * The other names under which a row can open a file. A store tells which file a name means, but an index can only be
 * asked for names. So a survey collects the store's links and the ways in which the columns spell their folders. Each
 * check then looks those names up too.
 */
public final class Aliases {
    private static final Pattern PART = Pattern.compile("[^/\\\\]*[/\\\\]|[^/\\\\]+");

    private final Store store;
    private final References references;
    /** Maps a key, or one of its folders, to the links that lead there. */
    private final Map<String, Set<String>> links = new HashMap<>();
    private final Map<String, Set<String>> foldedLinks = new HashMap<>();
    /** Maps a key, or one of its folders, to the other ways in which rows spell it. */
    private final Map<String, Set<String>> spellings = new HashMap<>();
    private final Set<String> linkKeys = new HashSet<>();

    /** Reads the store's links. The spellings come from {@link #learn}. */
    Aliases(Store store, References references) throws IOException {
        this.store = store;
        this.references = references;
        if (store instanceof FolderStore folder) {
            folder.links((link, target) -> {
                links.computeIfAbsent(target, any -> new HashSet<>()).add(link);
                foldedLinks.computeIfAbsent(Folding.folded(target), any -> new HashSet<>()).add(Folding.folded(link));
                linkKeys.add(link);
            });
        }
    }

    /** Returns each link to a folder outside the store, with its target. No listing follows such a link. */
    Map<String, String> foldersOutside() {
        Map<String, String> targetsByLink = new TreeMap<>();
        links.forEach((target, leading) -> {
            if (Links.isFolder(target) && new File(target).isAbsolute()) {
                leading.forEach(link -> targetsByLink.put(link, target));
            }
        });
        return targetsByLink;
    }

    /** Returns the keys whose files are used under any name, each with its reason or null. */
    public Map<String, String> findUsed(Connection connection, List<String> keys) throws Exception {
        Map<String, String> used = Usage.findUsed(references.inUse(), connection, keys);
        List<String> unnamed = keys.stream().filter(key -> used.get(key) == null).toList();
        Set<String> foldedKeys = Folding.foldedAmong(store, unnamed);
        Map<String, List<String>> keysByName = new TreeMap<>();
        for (String key : unnamed) {
            for (String name : otherNames(key, foldedKeys.contains(key))) {
                keysByName.computeIfAbsent(name, any -> new ArrayList<>()).add(key);
            }
        }
        int pageSize = Math.max(keys.size(), Usage.KEYS_PER_QUESTION);
        for (List<String> names : Spool.pages(List.copyOf(keysByName.keySet()), pageSize)) {
            Usage.findUsed(references.inUse(), connection, names).forEach((name, column) -> {
                String reason = column == null ? null : Messages.NAMED_OTHERWISE.of(column, name);
                keysByName.get(name).forEach(key -> used.putIfAbsent(key, reason));
            });
        }
        foldedKeys.removeIf(key -> used.get(key) != null);
        if (!foldedKeys.isEmpty()) {
            used.putAll(findInAnySpelling(connection, foldedKeys));
        }
        return used;
    }

    /** No index can be asked for every case of a name, so this compares the keys with all rows. */
    private Map<String, String> findInAnySpelling(Connection connection, Set<String> keys) throws SQLException {
        Map<String, List<String>> keysByAlias = new HashMap<>();
        for (String key : keys) {
            for (String alias : withLinks(Folding.folded(store.canonicalKey(key)), foldedLinks)) {
                keysByAlias.computeIfAbsent(alias, any -> new ArrayList<>()).add(key);
            }
        }
        var mentions = new Mentions(keysByAlias.keySet());
        Map<String, String> found = new HashMap<>();
        references.uses(connection, (type, value, column) -> {
            if (type == Column.UseType.KEY || type == Column.UseType.POSSIBLE_KEY) {
                String file = Spelling.isUntidy(value) ? store.canonicalKey(value) : value;
                for (String key : keysByAlias.getOrDefault(Folding.folded(file), List.of())) {
                    found.put(key, Messages.NAMED_OTHERWISE.of(column.label(), value));
                }
            } else if (type == Column.UseType.TEXT) {
                for (String alias : mentions.find(Folding.folded(String.join("\n", Encodings.readings(value))))) {
                    keysByAlias.get(alias).forEach(key -> found.put(key, column.label()));
                }
            }
        });
        return found;
    }

    boolean isLink(String key) {
        return linkKeys.contains(key);
    }

    boolean isTarget(String key) {
        return links.containsKey(key);
    }

    /** Returns the keys whose files a row can open under a tidy name that is not the key. */
    List<String> linkedOrFolded(List<String> keys) {
        Set<String> folded = Folding.foldedAmong(store, keys);
        return keys.stream().filter(key -> folded.contains(key) || !rewritten(Set.of(key), links).isEmpty()).toList();
    }

    /** Keeps only the prefixes in which the name and its key differ, so all names with ./ are one entry. */
    void learn(String name) {
        String key = store.canonicalKey(name);
        if (key.equals(name)) {
            return;
        }
        Deque<String> nameParts = partsOf(name);
        Deque<String> keyParts = partsOf(key);
        while (!nameParts.isEmpty() && nameParts.getLast().equals(keyParts.peekLast())) {
            nameParts.removeLast();
            keyParts.removeLast();
        }
        spellings.computeIfAbsent(String.join("", keyParts), any -> new HashSet<>()).add(String.join("", nameParts));
    }

    private Set<String> otherNames(String key, boolean isFolded) {
        Set<String> names = withLinks(store.canonicalKey(key), links);
        if (isFolded) { // A pattern or the application's own check can only be asked for single names.
            names.addAll(Folding.usualSpellings(key));
        }
        names.addAll(rewritten(names, spellings));
        names.removeIf(name -> name.equals(key) || !OutboxTable.isKey(name));
        return names;
    }

    /** Returns the key, and each name that leads to it through one or more links. */
    private static Set<String> withLinks(String key, Map<String, Set<String>> links) {
        Set<String> newest = Set.of(key);
        Set<String> names = new HashSet<>(newest);
        for (int round = 0; round < Links.MAX && !newest.isEmpty(); round++) {
            newest = rewritten(newest, links);
            newest.removeAll(names);
            names.addAll(newest);
        }
        return names;
    }

    /** Returns each name that results from replacing one prefix of a key. */
    private static Set<String> rewritten(Set<String> keys, Map<String, Set<String>> prefixes) {
        Set<String> names = new HashSet<>();
        if (prefixes.isEmpty()) {
            return names;
        }
        for (String key : keys) {
            List<Integer> ends = new ArrayList<>(List.of(0));
            PART.matcher(key).results().forEach(part -> ends.add(part.end()));
            for (int end : ends) {
                for (String prefix : prefixes.getOrDefault(key.substring(0, end), Set.of())) {
                    names.add(prefix + key.substring(end));
                }
            }
        }
        return names;
    }

    private static Deque<String> partsOf(String name) {
        return new ArrayDeque<>(PART.matcher(name).results().map(MatchResult::group).toList());
    }
}
