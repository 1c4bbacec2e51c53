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
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import leasehold.internal.job.Transactions;

/** The contents of an application's tables, by their names in lower case. */
record Snapshot(Map<String, Contents> tables) {
    /** @param type one of {@link Types} */
    record Column(String name, int type, boolean isGenerated) {}

    /** A value is text, or null. */
    record Contents(List<Column> columns, List<List<String>> rows) {}

    /** Finds the tables once, and reads them as often as asked. */
    static final class Reader {
        private static final Pattern NOT_OF_APPLICATION = Pattern.compile("(information_schema|lease|lease_\\w+)\\..*"
                + "|(.*\\.)?leasehold_.*"
                + "|.*_(job_instance|job_execution|step_execution)(_params|_context|_seq)?|.*batch_job_seq");

        /** For each {@code table.column} with a foreign key, the one that it refers to. */
        final Map<String, String> references = new HashMap<>();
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

    private static Contents contentsOf(ResultSet found) throws SQLException {
        ResultSetMetaData about = found.getMetaData();
        var contents = new Contents(new ArrayList<>(), new ArrayList<>());
        for (int i = 1; i <= about.getColumnCount(); i++) {
            contents.columns.add(new Column(about.getColumnLabel(i).toLowerCase(Locale.ROOT), about.getColumnType(i),
                    about.isAutoIncrement(i)));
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
