package leasehold.internal.job.seal;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import leasehold.internal.basis.Digests;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/**
 * The sealed columns of one period, as its plan describes them, in a connection's open transaction.
 * docs/reference/job-record.md defines their digest.
 */
public final class SealedRows {
    /** Stands in a query for FROM and WHERE of the period's rows. No SQL has that character. */
    static final String ROWS = "\0";
    /** PostgreSQL's, H2's and MySQL's error for a query with both an aggregate and a bare column, and no GROUP BY. */
    private static final List<String> UNGROUPED = List.of("42803", "90016");
    private static final int UNGROUPED_MYSQL = 1140;

    public final String table;
    final String payee;
    public final String amount;
    /** Null if it has none. */
    final String currency;
    final List<String> also = new ArrayList<>();
    private final Connection connection;
    private final Dialect dialect;
    private final String run;
    private final Output output;
    /** Null until the server has been asked, as is the following. */
    private Boolean isAggregate;
    private String listing;

    /** {@code run} is the label of the period's run. */
    public SealedRows(Connection connection, String run, JsonNode columns, Output output) throws SQLException {
        this.connection = connection;
        this.run = run;
        this.output = output;
        dialect = Dialect.of(connection);
        table = columns.path("table").asText();
        payee = expressionOf(columns.path("payee").asText());
        amount = expressionOf(columns.path("amount").asText());
        currency = columns.has("currency") ? expressionOf(columns.get("currency").asText()) : null;
        columns.path("also").forEach(column -> also.add(column.asText()));
    }

    /** As a plan stores it. The columns are the payee, the amount, and any others. The currency may be null. */
    public static ObjectNode describe(List<String> output, List<String> columns, String currency) {
        if (output.isEmpty()) {
            throw new IllegalArgumentException(Say.SEAL_WITHOUT_OUTPUT.of());
        }
        if (columns.stream().anyMatch(String::isBlank) || columns.get(0).equals(columns.get(1))
                || currency != null && currency.isBlank()) {
            throw new IllegalArgumentException(Say.SEAL_INVALID.of());
        }
        ObjectNode sealing = Wire.object().put("table", OutputEntry.tableIn(output, columns.get(0) + " " + columns.get(1)))
                .put("payee", columns.get(0)).put("amount", columns.get(1));
        columns.stream().skip(2).forEach(sealing.putArray("also")::add);
        return currency == null ? sealing : sealing.put("currency", currency);
    }

    /** A column gets the server's own quotes. */
    public String expressionOf(String column) {
        return OutputEntry.expressionOf(column, Output.quoteOf(dialect));
    }

    /** The line break ends a comment. */
    public String text(String value) {
        return "CAST(" + value + "\nAS "
                + (dialect == Dialect.MYSQL ? "CHAR CHARACTER SET utf8mb4) COLLATE utf8mb4_bin" : "VARCHAR)");
    }

    /** For comparisons, because a collation may ignore case, accents or trailing spaces. */
    public String exact(String text) {
        return switch (dialect) {
            case MYSQL -> "CAST(" + text + " AS BINARY)";
            case POSTGRESQL -> text + " COLLATE \"C\"";
            case OTHER -> text + " || ''";
        };
    }

    /** The text that names a row's transfer: the payee, and after a slash the currency. */
    public String key() {
        return currency == null ? text(payee) : (dialect == Dialect.MYSQL ? "CONCAT(%s, '/', %s)" : "(%s || '/' || %s)")
                .formatted(text(payee), text(currency));
    }

    public List<List<String>> ask(String sql) throws SQLException {
        Query query = queryOf(sql);
        return Dialect.query(connection, query.sql(), query.parameters());
    }

    /** The server decides: only an aggregate makes a row of no rows. */
    public boolean isAggregate() throws SQLException {
        isAggregate = isAggregate != null ? isAggregate : !OutputEntry.isColumn(amount) && makesRowOfNone();
        return isAggregate;
    }

    /** Whether the amount depends on a condition, such as a minimum. */
    public boolean hasCondition() {
        return new AmountFormula(amount).hasCondition();
    }

    /** A query for each payee and amount as text. */
    public String listing() throws SQLException {
        if (listing == null) {
            listing = list("");
        }
        return listing;
    }

    /** The listing, with each amount also as a double. */
    public String listingWithValues() throws SQLException {
        return list(", (" + amount + "\n) + 0e0 AS sealed_value");
    }

    private String list(String moreColumns) throws SQLException {
        String amounts = text(amount) + " AS sealed_amount" + moreColumns + ROWS;
        if (!isAggregate()) {
            return "SELECT " + key() + " AS sealed_payee, " + amounts;
        }
        // Only where it is needed, because another plan may round a sum otherwise, and so change a stored seal.
        String grouping = " GROUP BY " + payee + (currency == null ? "" : "\n, " + currency);
        boolean isMerged = !ask("SELECT 1" + ROWS + grouping + " HAVING min(" + exact(key()) + ") <> max("
                + exact(key()) + ") LIMIT 1").isEmpty();
        return "SELECT min(" + key() + ") AS sealed_payee, " + amounts + grouping
                + (isMerged ? ", " + exact(key()) : "");
    }

    /** The names of the table's FLOAT columns in lower case, on MySQL. Other servers write all digits. */
    public List<String> readFloatColumns() throws SQLException {
        if (dialect != Dialect.MYSQL) {
            return List.of();
        }
        return Dialect.query(connection, "SHOW COLUMNS FROM " + output.rowsOf(table, dialect).table()).stream()
                .filter(column -> column.get(1).startsWith("float"))
                .map(column -> column.get(0).toLowerCase(Locale.ROOT)).toList();
    }

    /** From the catalog, because the login may not read all of them. */
    public List<String> readColumnNames() throws SQLException {
        String name = output.rowsOf(table, dialect).table();
        if (dialect == Dialect.OTHER) {
            return Interceptor.exempt(() -> {
                try (PreparedStatement query = connection.prepareStatement("SELECT * FROM " + name + " WHERE 1 = 0")) {
                    ResultSetMetaData columns = query.executeQuery().getMetaData();
                    List<String> names = new ArrayList<>();
                    for (int at = 1; at <= columns.getColumnCount(); at++) {
                        names.add(columns.getColumnName(at));
                    }
                    return names;
                }
            });
        }
        return (dialect == Dialect.MYSQL ? Dialect.query(connection, "SHOW COLUMNS FROM " + name)
                : Dialect.query(connection, "SELECT attname FROM pg_attribute WHERE attrelid = CAST(? AS regclass) "
                        + "AND attnum > 0 AND NOT attisdropped", name)).stream().map(row -> row.get(0)).toList();
    }

    public Query amounts() throws SQLException {
        return queryOf(listing());
    }

    /** A query for all columns of one transfer's rows. */
    public Query rowsOf(String transferKey) {
        Query query = queryOf("SELECT *" + ROWS + " AND " + key() + " = ?");
        List<Object> parameters = new ArrayList<>(List.of(query.parameters()));
        parameters.add(transferKey);
        return new Query(query.sql(), parameters.toArray());
    }

    /** {@code amounts} may read a copy of the payees and amounts. */
    public String digest(Query amounts) throws SQLException {
        List<String> lines = new ArrayList<>(List.of(run, amounts.read(connection)));
        if (!also.isEmpty()) {
            String columns = also.stream().map(this::expressionOf).collect(Collectors.joining(", "));
            lines.add(queryOf("SELECT " + payee + ", " + columns + ROWS).read(connection));
        }
        return Digests.hash(String.join("\n", lines));
    }

    private boolean makesRowOfNone() throws SQLException {
        if (dialect == Dialect.POSTGRESQL) {
            ask("SAVEPOINT leasehold_seal");
        }
        try {
            return !ask("SELECT " + amount + ROWS + " AND 1 = 0").isEmpty();
        } catch (SQLException error) {
            if (!UNGROUPED.contains(String.valueOf(error.getSQLState())) && error.getErrorCode() != UNGROUPED_MYSQL) {
                throw error;
            }
            if (dialect == Dialect.POSTGRESQL) {
                ask("ROLLBACK TO SAVEPOINT leasehold_seal");
            }
            return true;
        }
    }

    private Query queryOf(String sql) {
        OutputEntry rows = output.rowsOf(table, dialect);
        List<Object> parameters = List.of(output.parametersOf(rows, dialect));
        return new Query(sql.replace(ROWS, "\nFROM " + rows.table() + " WHERE (" + rows.condition() + ")"),
                Collections.nCopies(sql.split(ROWS, -1).length - 1, parameters).stream().flatMap(List::stream)
                        .toArray());
    }
}
