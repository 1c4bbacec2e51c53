package leasehold;

import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Types;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import leasehold.internal.job.spec.JobOutline;
import leasehold.internal.job.store.Transactions;

/** The contents of an application's tables, by their names in lower case. */
record Snapshot(Map<String, Contents> tables) {
    /**
     * @param label its name as the server spells it
     * @param type one of {@link Types}
     */
    record Column(String name, String label, int type, boolean isGenerated) {}

    /** A value is text, or null. */
    record Contents(List<Column> columns, List<List<String>> rows) {}

    /** Finds the tables once, and reads them as often as asked. */
    static final class Reader {
        private static final int LOCK_WAIT_S = 5; // the job itself may hold the rows
        private static final Pattern NOT_OF_APPLICATION = Pattern.compile("(information_schema|lease|lease_\\w+)\\..*"
                + "|(.*\\.)?leasehold_.*"
                + "|.*_(job_instance|job_execution|step_execution)(_params|_context|_seq)?|.*batch_job_seq");

        /** For each {@code table.column} with a foreign key, the one that it refers to. */
        final Map<String, String> references = new HashMap<>();
        /** Each {@code table.column} of a primary key. */
        final Set<String> keys = new HashSet<>();
        /** Each table's name in SQL. */
        private final Map<String, String> names = new TreeMap<>();
        private Transactions database;

        /** The first database that a job names is the one to read. */
        void use(Transactions ofJob) throws Exception {
            if (database == null) {
                database = ofJob;
                database.run(null, open -> findTables(open.connection()), false);
            }
        }

        Snapshot read() throws Exception {
            Map<String, Contents> tables = new TreeMap<>();
            database.run(null, open -> {
                for (String name : names.keySet()) {
                    try (Statement query = open.connection().createStatement()) {
                        tables.put(name, contentsOf(query.executeQuery("SELECT * FROM " + names.get(name))));
                    }
                }
            }, false);
            // Hibernate draws ids from such a table where the server has no sequences.
            tables.values().removeIf(table -> table.columns.stream().map(Column::name)
                    .allMatch(Set.of("next_val", "sequence_name")::contains));
            return new Snapshot(tables);
        }

        /** Applies an operation, such as {@code + 1}, to a column of every row. */
        void change(String table, Column column, String operation) throws Exception {
            database.run(null, open -> {
                String quote = open.connection().getMetaData().getIdentifierQuoteString();
                String name = quote + column.label.replace(quote, quote + quote) + quote;
                try (Statement update = open.connection().createStatement()) {
                    update.setQueryTimeout(LOCK_WAIT_S);
                    update.executeUpdate("UPDATE " + names.get(table) + " SET " + name + " = " + name + operation);
                }
            }, false);
        }

        /** The tables of that type's guard. Empty if the database has none. */
        Set<String> findGuarded(String type) {
            Set<String> guarded = new HashSet<>();
            try {
                database.run(null, open -> guarded.addAll(JobOutline.findGuarded(open.connection(), type)), false);
            } catch (Exception hasNoGuards) {
                return Set.of();
            }
            return guarded;
        }

        private void findTables(Connection connection) throws SQLException {
            DatabaseMetaData about = connection.getMetaData();
            String quote = about.getIdentifierQuoteString();
            String home = connection.getSchema();
            try (ResultSet found = about.getTables(connection.getCatalog(), null, "%", null)) {
                while (found.next()) {
                    String schema = found.getString("TABLE_SCHEM");
                    String table = found.getString("TABLE_NAME");
                    if (Set.of("TABLE", "BASE TABLE").contains(String.valueOf(found.getString("TABLE_TYPE")))
                            && !NOT_OF_APPLICATION.matcher(nameOf(home, schema, table)).matches()) {
                        names.put(nameOf(home, schema, table),
                                (schema == null ? "" : quote + schema + quote + ".") + quote + table + quote);
                        addReferences(connection, home, schema, table);
                    }
                }
            }
        }

        private void addReferences(Connection connection, String home, String schema, String table)
                throws SQLException {
            try (ResultSet primary = connection.getMetaData().getPrimaryKeys(connection.getCatalog(), schema, table)) {
                while (primary.next()) {
                    keys.add(nameOf(home, schema, table + "." + primary.getString("COLUMN_NAME")));
                }
            }
            try (ResultSet keys = connection.getMetaData().getImportedKeys(connection.getCatalog(), schema, table)) {
                while (keys.next()) {
                    references.put(nameOf(home, schema, table + "." + keys.getString("FKCOLUMN_NAME")),
                            nameOf(home, keys.getString("PKTABLE_SCHEM"),
                                    keys.getString("PKTABLE_NAME") + "." + keys.getString("PKCOLUMN_NAME")));
                }
            }
        }

        private static String nameOf(String home, String schema, String name) {
            return (schema == null || schema.equals(home) ? name : schema + "." + name).toLowerCase(Locale.ROOT);
        }
    }

    private static final Set<Integer> BYTES = Set.of(Types.BINARY, Types.VARBINARY, Types.LONGVARBINARY, Types.BLOB);

    /** Without a schema. */
    static String bare(String table) {
        return table.substring(table.lastIndexOf('.') + 1);
    }

    /** Only these columns, each named {@code table.column}. */
    Snapshot only(Set<String> names) {
        Map<String, Contents> kept = new TreeMap<>();
        tables.forEach((table, all) -> {
            List<Integer> places = IntStream.range(0, all.columns.size())
                    .filter(at -> names.contains(table + "." + all.columns.get(at).name)).boxed().toList();
            if (!places.isEmpty()) {
                kept.put(table, new Contents(places.stream().map(all.columns::get).toList(),
                        all.rows.stream().map(row -> places.stream().map(row::get).toList()).toList()));
            }
        });
        return new Snapshot(kept);
    }

    /** Without the rows that a discard has marked as deleted, and their children. The job saw that none is output. */
    Snapshot withoutRetired(JobOutline job, Snapshot reset, Snapshot crashed, Snapshot discarded) {
        Map<String, Contents> kept = new TreeMap<>(tables);
        boolean hasRetired = false;
        for (String declared : job.output()) {
            for (String table : tables.keySet().stream().filter(one -> bare(one).equals(declared)).toList()) {
                List<List<String>> retired = new ArrayList<>(discarded.tables.get(table).rows);
                boolean isChild = hasRetired && job.children().contains(declared);
                retired.removeAll(new HashSet<>(reset.tables.get(table).rows));
                retired.removeAll(new HashSet<>(isChild ? List.of() : crashed.tables.get(table).rows));
                List<List<String>> rows = new ArrayList<>(tables.get(table).rows);
                retired.forEach(rows::remove);
                kept.put(table, new Contents(tables.get(table).columns, rows));
                hasRetired |= !retired.isEmpty();
            }
        }
        return new Snapshot(kept);
    }

    private static Contents contentsOf(ResultSet found) throws SQLException {
        ResultSetMetaData about = found.getMetaData();
        var contents = new Contents(new ArrayList<>(), new ArrayList<>());
        for (int i = 1; i <= about.getColumnCount(); i++) {
            contents.columns.add(new Column(about.getColumnLabel(i).toLowerCase(Locale.ROOT), about.getColumnLabel(i),
                    about.getColumnType(i), about.isAutoIncrement(i)));
        }
        while (found.next()) {
            List<String> row = new ArrayList<>();
            for (Column column : contents.columns) {
                row.add(textOf(found, row.size() + 1, column.type));
            }
            contents.rows.add(row);
        }
        return contents;
    }

    /** A sum that has returned to 0.00 equals one that has stayed 0. */
    private static String textOf(ResultSet row, int column, int type) throws SQLException {
        if (BYTES.contains(type)) {
            byte[] bytes = row.getBytes(column);
            return bytes == null ? null : HexFormat.of().formatHex(bytes);
        }
        String text = row.getString(column);
        boolean isDecimal = text != null && (type == Types.NUMERIC || type == Types.DECIMAL) && text.contains(".");
        return isDecimal ? text.replaceFirst("\\.?0*$", "") : text;
    }
}
