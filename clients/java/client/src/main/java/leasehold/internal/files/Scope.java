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
 */
public record Scope(List<String> ignore) {
    private static final Set<String> WARNED = ConcurrentHashMap.newKeySet();

    /** In the pattern, * matches any text. */
    public static Pattern glob(String pattern) {
        return Pattern.compile(Pattern.quote(pattern).replace("*", "\\E.*\\Q"), Pattern.DOTALL);
    }

    boolean ignores(TableColumn column) {
        return !patternsFor(column).isEmpty();
    }

    /** Returns the application's own columns first. It fails if one of the columns cannot be read in full. */
    public List<TableColumn> select(String name, List<TableColumn> found) {
        List<TableColumn> columns = new ArrayList<>(found.stream().filter(TableColumn::isOwn).toList());
        found.stream().filter(column -> !column.isOwn() && !exempts(column)).forEach(columns::add);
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
            throw Messages.OTHER_COLUMN_UNCHECKED.reason(column.label(), column.obstacle()).toException();
        }
        return columns;
    }

    /** A checked column is left out only by its schema's name, because a wildcard also matches future tenants. */
    private boolean exempts(TableColumn column) {
        List<String> patterns = patternsFor(column);
        String schema = column.label().split("\\.")[0];
        if (!patterns.isEmpty() && patterns.stream().noneMatch(pattern -> pattern.startsWith(schema + "."))) {
            throw Messages.IGNORE_TOO_WIDE.reason(patterns.get(0), column.label(), schema).toException();
        }
        return !patterns.isEmpty();
    }

    private List<String> patternsFor(TableColumn column) {
        return ignore.stream().filter(pattern -> glob(pattern).matcher(column.label()).matches()).toList();
    }

    static void warnOnce(String warning) {
        if (WARNED.add(warning)) {
            Link.LOG.warn(warning);
        }
    }
}
