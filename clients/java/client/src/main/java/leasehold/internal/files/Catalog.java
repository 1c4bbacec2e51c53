package leasehold.internal.files;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import leasehold.internal.jdbc.Dialect;

/** Asks the database's catalog for columns. A test of the rules holds these statements equal to Python's. */
public final class Catalog {
    public static final String POSTGRESQL = """
        SELECT n.nspname || '.' || c.relname || '.' || a.attname,
               quote_ident(n.nspname) || '.' || quote_ident(c.relname),
               CASE WHEN t.typcategory = 'S' THEN q.name
                    WHEN t.typname = 'bytea' THEN 'convert_from(' || q.name || ', ''UTF8'')'
                    ELSE q.name || '::text' END,
               CASE WHEN NOT (has_schema_privilege(n.oid, 'USAGE') AND has_column_privilege(c.oid, a.attnum, 'SELECT'))
                    THEN 'this login may not read it: grant it SELECT'
                    WHEN row_security_active(c.oid) AND (
                      SELECT bool_or(p.polpermissive AND pg_get_expr(p.polqual, c.oid) = 'true')
                             AND bool_and(p.polpermissive OR p.polqual IS NULL) FROM pg_policy p
                       WHERE p.polrelid = c.oid AND p.polcmd IN ('r', '*') AND EXISTS (
                         SELECT FROM unnest(p.polroles) r
                          WHERE CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END)) IS NOT TRUE
                    THEN 'row-level security hides rows from this login: give it BYPASSRLS, or a policy USING (true)'
               END,
               CASE WHEN pg_table_is_visible(c.oid) THEN 'own' END,
               CASE WHEN q.is_object OR t.typcategory = 'A' OR t.typname ~ '^(jsonb?|xml|hstore)$' THEN 'compound'
                    WHEN t.typcategory IN ('B', 'D', 'N', 'T') THEN 'scalar' END,
               CASE WHEN q.is_object OR t.typcategory = 'S' OR t.typname = 'int8' THEN replace(
                 'CASE WHEN octet_length(@) <= 10 AND @ COLLATE "C" ~ ''^[0-9]+$'' THEN concat_ws('' '', @, ('
                 || 'SELECT convert_from(lo_get(l_o.oid), ''UTF8'') FROM pg_largeobject_metadata l_o'
                 || ' WHERE l_o.oid = least(@::bigint, 4294967295)::oid)) ELSE @ END', '@', q.name || '::text') END
          FROM (SELECT ?::name AS s, ?::name AS t, ?::name AS c) asked, pg_class c
          JOIN pg_namespace n ON n.oid = c.relnamespace
          JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
          JOIN pg_type t ON t.oid = a.atttypid
          JOIN LATERAL (SELECT quote_ident(a.attname), 'oid'::regtype IN (t.oid, t.typbasetype)) q (name, is_object)
            ON true
         WHERE c.relpersistence <> 't' AND (
                 c.relname IN (asked.t, lower(asked.t)::name) AND a.attname IN (asked.c, lower(asked.c)::name)
                 AND (asked.s IS NULL OR n.nspname IN (asked.s, lower(asked.s)::name))
                 AND (c.relkind IN ('r', 'p')
                      OR c.relkind IN ('v', 'm', 'f') AND (asked.s IS NOT NULL OR pg_table_is_visible(c.oid)))
              OR asked.t IS NULL AND c.relkind IN ('r', 'p') AND NOT c.relispartition
                 AND n.nspname !~ '^(pg_|information_schema$|lease$|lease_(outbox|gate|guard)$)'
                 AND (t.typcategory = 'S' OR q.is_object OR t.typname ~ '^(_text|_varchar|_?jsonb?|xml|hstore)$'))
         ORDER BY 1
        """;
    public static final String MYSQL_SELECT = """
        SELECT CONCAT_WS('.', table_schema, table_name, column_name),
               CONCAT('`', REPLACE(table_schema, '`', '``'), '`.`', REPLACE(table_name, '`', '``'), '`'),
               CONCAT('`', REPLACE(column_name, '`', '``'), '`'),
               CASE WHEN table_schema <> DATABASE() AND FIND_IN_SET('select', privileges) = 0
                    THEN 'this login may not read it: grant it SELECT' END,
               CASE WHEN table_schema = DATABASE() THEN 'own' END,
               CASE WHEN data_type = 'json' OR data_type = 'longtext' AND collation_name = 'utf8mb4_bin' THEN 'compound'
                    WHEN data_type REGEXP 'binary|blob' THEN 'bytes'
                    WHEN data_type NOT REGEXP 'char|text|enum|set|uuid' THEN 'scalar' END,
               NULL
          FROM information_schema.columns
         WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
           AND table_schema NOT IN ('lease_gate', 'lease_guard')
        """;
    public static final String MYSQL_NAMED = """
           AND (table_schema = COALESCE(?, DATABASE()) OR ? IS NULL AND table_schema NOT IN (
                 SELECT o.table_schema FROM information_schema.tables o
                  WHERE o.table_name = 'leasehold_outbox' OR o.table_name = ? AND o.table_type = 'VIEW')
                 AND data_type REGEXP 'char|text|binary|blob|json')
           AND table_name = ? AND column_name = ? ORDER BY 1
        """;
    public static final String MYSQL_TEXTS = """
           AND data_type IN ('char', 'varchar', 'tinytext', 'text', 'mediumtext', 'longtext', 'json')
           AND LEFT(table_name, 10) <> 'leasehold_' AND table_name IN (
                 SELECT t.table_name FROM information_schema.tables t WHERE t.table_type <> 'VIEW') ORDER BY 1
        """;

    /**
     * A column in one schema. With tenants, one declared {@link Column} stands for several of these.
     *
     * @param label the name for messages, as schema.table.column
     * @param table the table's name in SQL
     * @param value the SQL expression that reads the column
     * @param obstacle why this login cannot see all rows, with the remedy, or null
     * @param isOwn whether the application's own statements read this table, and not one in another schema
     * @param category "compound" for an array, JSON or a large object, "bytes" for binary data, "scalar" for a number
     *     or a time, and null for a string
     * @param text the SQL expression for all text in which a name can occur. It includes the large object whose id is
     *     the value, because Hibernate stores a Lob so
     */
    public record TableColumn(String label, String table, String value, String obstacle, boolean isOwn,
            String category, String text) {
        public TableColumn(String label, String table, String value, String obstacle, boolean isOwn) {
            this(label, table, value, obstacle, isOwn, null, value);
        }

        boolean isCompound() {
            return "compound".equals(category);
        }

        boolean isBytes() {
            return "bytes".equals(category);
        }

        boolean isScalar() {
            return "scalar".equals(category);
        }

        TableColumn withoutLargeObject() {
            return new TableColumn(label, table, value, obstacle, isOwn, category, value);
        }

        TableColumn asOwn() {
            return new TableColumn(label, table, value, obstacle, true, category, text);
        }
    }

    private Catalog() {}

    /**
     * Without a schema, it finds the column of every tenant. It leaves out a MySQL database with an outbox of its own,
     * which is probably a copy.
     */
    static List<TableColumn> findColumns(Connection connection, String schema, String table, String column)
            throws SQLException {
        List<TableColumn> found;
        if (Dialect.of(connection) == Dialect.POSTGRESQL) {
            found = ask(connection, POSTGRESQL, schema, table, column);
        } else {
            found = ask(connection, MYSQL_SELECT + MYSQL_NAMED, schema, schema, table, table, column);
        }
        return schema == null ? found : found.stream().map(TableColumn::asOwn).toList();
    }

    /** Finds every column that could name a file. */
    static List<TableColumn> textColumns(Connection connection) throws SQLException {
        return switch (Dialect.of(connection)) {
            case POSTGRESQL -> ask(connection, POSTGRESQL, null, null, null);
            case MYSQL -> ask(connection, MYSQL_SELECT + MYSQL_TEXTS);
            case OTHER -> List.of();
        };
    }

    private static List<TableColumn> ask(Connection connection, String sql, Object... arguments) throws SQLException {
        return Dialect.query(connection, sql, arguments).stream().map(Catalog::columnOf).toList();
    }

    private static TableColumn columnOf(List<String> row) {
        String label = row.get(0);
        String table = row.get(1);
        String value = row.get(2);
        String obstacle = row.get(3);
        boolean isOwn = row.get(4) != null;
        String category = row.get(5);
        String text = Objects.requireNonNullElse(row.get(6), value);
        return new TableColumn(label, table, value, obstacle, isOwn, category, text);
    }
}
