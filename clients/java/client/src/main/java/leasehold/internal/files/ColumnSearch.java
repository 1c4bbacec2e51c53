package leasehold.internal.files;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import leasehold.Finding;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.jdbc.Rows;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/** Searches the columns that nobody has declared for the names of files. */
final class ColumnSearch {
    private static final int ROWS_MAX = 100_000;
    private static final int COLUMN_S = 20;
    private static final int TOTAL_S = 600;
    /** A shorter name, like a number, occurs anywhere by chance. */
    private static final int SHORTEST = 4;

    final Set<String> found = new HashSet<>();
    /** The columns that name an unused file, and whether each was read in full. */
    final Map<String, Boolean> namingUnused = new TreeMap<>();
    private final DeleterContext context;
    private final Set<String> unused;
    private final Mentions mentions;

    ColumnSearch(DeleterContext context, Set<String> used, Set<String> unused) {
        this.context = context;
        this.unused = unused;
        mentions = new Mentions(Stream.concat(used.stream(), unused.stream())
                .filter(name -> name.length() >= SHORTEST && !name.matches("\\d+")).toList());
    }

    void run(Consumer<Finding> out, Consumer<String> progress) throws Exception {
        List<TableColumn> places = new ArrayList<>();
        Set<String> declared = new HashSet<>();
        context.database.inTransaction(connection -> {
            places.addAll(Catalog.textColumns(connection));
            for (Column column : context.references.columns()) {
                column.inAllSchemas(connection).forEach(place -> declared.add(place.label()));
            }
        });
        places.removeIf(place -> declared.contains(place.label()) || context.references.scope().ignores(place));
        long end = Link.now() + TOTAL_S * 1000L;
        for (int i = 0; i < places.size(); i++) {
            progress.accept("searching column " + (i + 1) + " of " + places.size());
            if (Link.now() > end) {
                out.accept(new Finding("unsearched", places.get(i).label(), null,
                        "the search has used its " + TOTAL_S + " s"));
            } else {
                new Pass(places.get(i)).run(out);
            }
        }
    }

    /** Each column has its own transaction, so that no migration waits for the whole search. */
    private final class Pass {
        private final TableColumn place;
        private final Set<String> names = new HashSet<>();
        private final long end = Link.now() + COLUMN_S * 1000L;
        private int rows;
        private boolean contains;
        private String obstacle;

        Pass(TableColumn place) {
            this.place = place;
            obstacle = place.obstacle();
        }

        void run(Consumer<Finding> out) throws Exception {
            String sql = "SELECT " + place.text() + " FROM " + place.table() + " LIMIT " + (ROWS_MAX + 1);
            try {
                context.database.inTransaction(connection -> Rows.each(connection, sql, this::read));
            } catch (SQLException error) {
                obstacle = obstacle != null ? obstacle : error.getMessage();
            }
            found.addAll(names);
            if (names.stream().anyMatch(unused::contains)) {
                namingUnused.put(place.label(), obstacle == null);
            }
            if (!names.isEmpty()) {
                out.accept(new Finding("column", place.label(), null,
                        Say.COLUMN_FOUND.of(contains ? "contains" : "holds", names.size(), Collections.min(names))));
            }
            if (obstacle != null) {
                out.accept(new Finding("unsearched", place.label(), null, obstacle));
            }
        }

        private boolean read(String value) {
            if (rows == ROWS_MAX || Link.now() > end) {
                obstacle = "only its first " + rows + " rows were read";
                return false;
            }
            rows++;
            Set<String> named = value == null ? Set.of() : mentions.find(value);
            names.addAll(named);
            contains |= !named.isEmpty() && !named.equals(Set.of(value));
            return true;
        }
    }
}
