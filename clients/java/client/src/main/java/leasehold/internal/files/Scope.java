package leasehold.internal.files;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/**
 * Which tables of one name the check reads. The rules are in tests/clients/rules/places.txt.
 *
 * @param ignore patterns of the columns whose rows need no file
 * @param isStrict whether an unreadable table in another schema stops the check. It must not stop an application with
 *     the settings of release 0.5.0, which read no other schema
 */
public record Scope(List<Pattern> ignore, boolean isStrict) {
    private static final Set<String> WARNED = ConcurrentHashMap.newKeySet();

    /** In the pattern, * matches any text. */
    public static Pattern glob(String pattern) {
        return Pattern.compile(Pattern.quote(pattern).replace("*", "\\E.*\\Q"), Pattern.DOTALL);
    }

    boolean ignores(TableColumn column) {
        return ignore.stream().anyMatch(pattern -> pattern.matcher(column.label()).matches());
    }

    /** Returns the application's own columns first. The caller must skip a column that has an obstacle. */
    public List<TableColumn> select(String name, List<TableColumn> found) {
        List<TableColumn> own = found.stream().filter(TableColumn::isOwn).toList();
        List<TableColumn> columns = new ArrayList<>(own);
        found.stream().filter(column -> !column.isOwn() && !ignores(column)).forEach(columns::add);
        if (columns.isEmpty()) {
            throw Messages.COLUMN_MISSING.reason(name).toException();
        }
        for (TableColumn column : columns) {
            if (column.obstacle() == null) {
                continue;
            }
            if (column.isOwn()) {
                throw Messages.COLUMN_UNCHECKED.reason(column.label(), column.obstacle()).toException();
            }
            if (isStrict || own.isEmpty()) {
                throw Messages.OTHER_COLUMN_UNCHECKED.reason(column.label(), column.obstacle()).toException();
            }
            warnOnce(Messages.OTHER_COLUMN_SKIPPED.of(column.label(), column.obstacle()));
        }
        return columns;
    }

    static void warnOnce(String warning) {
        if (WARNED.add(warning)) {
            Link.LOG.warn(warning);
        }
    }
}
