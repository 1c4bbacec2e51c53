package leasehold.internal.files;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.LeaseException;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/**
 * Which tables of one name the check reads. The rules are in tests/clients/rules/places.txt.
 *
 * @param isStrict false for the settings of 0.5.0, which read no other schema and so cannot be stopped by one
 */
public record Scope(List<Pattern> ignore, boolean isStrict) {
    private static final Set<String> WARNED = ConcurrentHashMap.newKeySet();

    /** In the pattern, * matches any text. */
    public static Pattern glob(String pattern) {
        return Pattern.compile(Pattern.quote(pattern).replace("*", "\\E.*\\Q"), Pattern.DOTALL);
    }

    boolean ignores(TableColumn place) {
        return ignore.stream().anyMatch(pattern -> pattern.matcher(place.label()).matches());
    }

    /** The application's own come first. One that still has an obstacle is not to be read. */
    public List<TableColumn> select(String name, List<TableColumn> found) {
        List<TableColumn> own = found.stream().filter(TableColumn::isOwn).toList();
        List<TableColumn> places =
                Stream.concat(own.stream(), found.stream().filter(one -> !one.isOwn() && !ignores(one))).toList();
        if (places.isEmpty()) {
            throw new LeaseException(Say.COLUMN_MISSING.of(name));
        }
        for (TableColumn place : places.stream().filter(one -> one.obstacle() != null).toList()) {
            if (place.isOwn()) {
                throw new LeaseException(Say.COLUMN_UNCHECKED.of(place.label(), place.obstacle()));
            }
            if (isStrict || own.isEmpty()) {
                throw new LeaseException(Say.OTHER_COLUMN_UNCHECKED.of(place.label(), place.obstacle()));
            }
            warnOnce(Say.OTHER_COLUMN_SKIPPED.of(place.label(), place.obstacle()));
        }
        return places;
    }

    static void warnOnce(String warning) {
        if (WARNED.add(warning)) {
            Link.LOG.warn(warning);
        }
    }
}
