package leasehold.internal.files;

import java.io.Closeable;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import leasehold.Finding;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.jdbc.Rows;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/**
 * Searches the columns that nobody has declared for the names of all files. A filter picks the parts of a column that
 * may be names. One pass over the real names then confirms them.
 */
final class ColumnSearch implements Closeable {
    /** The report names each column that these limits keep it from reading in full. */
    private static final int ROWS_MAX = 100_000;
    private static final int COLUMN_S = 20;
    private static final int TOTAL_S = 600;
    /** A shorter name, like a number, occurs anywhere by chance. */
    private static final int SHORTEST_NAME = 4;

    /** The names of the unused files that an undeclared column has. */
    final Set<String> found = new HashSet<>();
    /** The columns that name an unused file, and may name more in rows that were not read. */
    final List<String> partlyRead = new ArrayList<>();
    private final DeleterContext context;
    private final NameFilter filter = new NameFilter();
    private final Spool allNames = new Spool();

    ColumnSearch(DeleterContext context) throws IOException {
        this.context = context;
    }

    static boolean isSearchable(String name) {
        return name.length() >= SHORTEST_NAME && !name.chars().allMatch(Character::isDigit);
    }

    /** Returns those of the columns that are neither checked nor ignored. */
    static List<TableColumn> undeclared(DeleterContext context, List<TableColumn> textColumns) throws Exception {
        Set<String> declared = context.database.query(context.references::labels);
        List<TableColumn> columns = new ArrayList<>(textColumns);
        columns.removeIf(column -> declared.contains(column.label()) || context.references.scope().ignores(column));
        return columns;
    }

    void addName(String name, boolean isUsed) {
        if (isSearchable(name)) {
            String stem = Mentions.stemOf(name);
            filter.add(stem);
            allNames.add(stem, name, String.valueOf(isUsed));
        }
    }

    void run(List<TableColumn> textColumns, Consumer<Finding> out, Consumer<String> progress) throws Exception {
        List<TableColumn> columns = undeclared(context, textColumns);
        long deadline = Link.now() + TOTAL_S * 1000L;
        for (int i = 0; i < columns.size(); i++) {
            TableColumn column = columns.get(i);
            progress.accept("searching column " + (i + 1) + " of " + columns.size());
            if (Link.now() > deadline) {
                String obstacle = "the search has used its " + TOTAL_S + " s";
                out.accept(new Finding("unsearched", column.label(), null, obstacle));
            } else {
                search(column, out);
            }
        }
    }

    @Override
    public void close() throws IOException {
        allNames.close();
    }

    private void search(TableColumn column, Consumer<Finding> out) throws Exception {
        var scan = new Scan(column);
        try {
            context.database.inTransaction(scan::run); // No migration should have to wait for the whole search.
        } catch (SQLException error) {
            scan.obstacle = Objects.toString(scan.obstacle, error.getMessage());
        }
        TreeMap<String, Boolean> names = namesWith(scan.stems.keySet());
        List<String> unused = names.keySet().stream().filter(name -> !names.get(name)).toList();
        found.addAll(unused);
        if (!unused.isEmpty() && scan.obstacle != null) {
            partlyRead.add(column.label());
        }
        if (!names.isEmpty()) {
            String verb = names.keySet().stream().allMatch(scan::hasOnlyWhole) ? "holds" : "contains";
            String detail = Messages.COLUMN_FOUND.of(verb, names.size(), names.firstKey());
            out.accept(new Finding("column", column.label(), null, detail));
        }
        if (scan.obstacle != null) {
            out.accept(new Finding("unsearched", column.label(), null, scan.obstacle));
        }
    }

    /** Maps each name with one of these stems to whether its file is used. */
    private TreeMap<String, Boolean> namesWith(Set<String> stems) throws Exception {
        TreeMap<String, Boolean> names = new TreeMap<>();
        if (!stems.isEmpty()) {
            allNames.read(row -> {
                if (stems.contains(row[0])) {
                    names.put(row[1], Boolean.valueOf(row[2]));
                }
            });
        }
        return names;
    }

    /** One reading of a column. */
    private final class Scan {
        /** Maps each possible stem to the hash of the value that has it, or to null if different values have it. */
        final Map<String, Integer> stems = new HashMap<>();
        String obstacle;
        private final TableColumn column;
        private final long deadline = Link.now() + COLUMN_S * 1000L;
        private int rows;

        Scan(TableColumn column) {
            this.column = column;
            obstacle = column.obstacle();
        }

        void run(Connection connection) throws SQLException {
            String sql = "SELECT " + column.text() + " FROM " + column.table() + " LIMIT " + (ROWS_MAX + 1);
            Rows.each(connection, sql, this::read);
        }

        /** Tells whether every value with this name is the name and nothing else. */
        boolean hasOnlyWhole(String name) {
            return Objects.equals(stems.get(Mentions.stemOf(name)), name.hashCode());
        }

        private boolean read(String value) {
            if (rows == ROWS_MAX || Link.now() > deadline) {
                obstacle = "only its first " + rows + " rows were read";
                return false;
            }
            rows++;
            if (value != null) {
                Integer hash = value.hashCode();
                for (String stem : filter.find(value)) {
                    boolean isOnlyValue = hash.equals(stems.getOrDefault(stem, hash));
                    stems.put(stem, isOnlyValue ? hash : null);
                }
            }
            return true;
        }
    }
}
