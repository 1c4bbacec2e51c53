package leasehold;

import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import leasehold.internal.job.spec.JobOutline;

/**
 * What guards and watches cover in production. A test's database seldom has the guards, so this may be a guess.
 *
 * @param named the tables that are known to be guarded or watched, and the children that may be
 * @param children those of them that a guard may just as well leave out
 * @param isCertain whether no other table is; a job that declares no basis claims that nothing changes
 */
record Protection(Set<String> named, Set<String> children, boolean isCertain) {
    /** @param guarded as the test has named them, or null */
    static Protection of(JobOutline job, Snapshot snapshot, Snapshot.Reader database, Set<String> guarded) {
        Set<String> named = among(snapshot, job.watchedTables());
        if (guarded != null) {
            for (String table : guarded) {
                if (!snapshot.tables().containsKey(table)) {
                    throw new IllegalArgumentException("guarded names " + table + ", but there is no such table");
                }
            }
            named.addAll(guarded);
            return new Protection(named, Set.of(), true);
        }
        boolean isCertain = !job.types().isEmpty() || !job.watchedWords().isEmpty();
        Set<String> sure = new HashSet<>(named);
        for (String type : job.types()) {
            Set<String> installed = among(snapshot, database.findGuarded(type));
            Set<String> found = installed.isEmpty() ? guess(type, snapshot, database) : installed;
            named.addAll(found);
            sure.addAll(installed.isEmpty() ? namedLike(type, snapshot) : installed);
            isCertain &= !found.isEmpty();
        }
        Set<String> children = new HashSet<>(named);
        children.removeAll(sure);
        return new Protection(named, children, isCertain);
    }

    boolean covers(String table) {
        return !isCertain || named.contains(table);
    }

    private static Set<String> among(Snapshot snapshot, Set<String> names) {
        return snapshot.tables().keySet().stream().filter(table -> names.contains(Snapshot.bare(table)))
                .collect(Collectors.toCollection(HashSet::new));
    }

    private static Set<String> namedLike(String type, Snapshot snapshot) {
        String word = lettersOf(type);
        List<String> endings = List.of(word, word + "s", word + "es", word.replaceFirst(".$", "ies"));
        return snapshot.tables().keySet().stream()
                .filter(table -> endings.stream().anyMatch(lettersOf(table)::endsWith))
                .collect(Collectors.toCollection(HashSet::new));
    }

    /** The tables that are named like the type, and all that lead to them. */
    private static Set<String> guess(String type, Snapshot snapshot, Snapshot.Reader database) {
        String word = lettersOf(type);
        Set<String> found = namedLike(type, snapshot);
        for (int size = 0; size < found.size();) {
            size = found.size();
            Set<String> links = new HashSet<>(Set.of(word + "_id"));
            found.forEach(table -> links.add(table.replaceAll(".*[._]|s$", "") + "_id"));
            database.references.forEach((from, to) -> found.addAll(
                    found.contains(tableOf(to)) ? Set.of(tableOf(from)) : Set.of()));
            snapshot.tables().forEach((table, contents) -> contents.columns().stream()
                    .filter(column -> links.contains(column.name())).forEach(link -> found.add(table)));
        }
        return found;
    }

    private static String lettersOf(String name) {
        return name.toLowerCase(Locale.ROOT).replaceAll("[^\\p{L}\\p{N}]", "");
    }

    private static String tableOf(String column) {
        return column.substring(0, column.lastIndexOf('.'));
    }
}
