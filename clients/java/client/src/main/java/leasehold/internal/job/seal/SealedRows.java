package leasehold.internal.job.seal;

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

/**
 * The sealed columns of one period, as its plan describes them, in a connection's open transaction.
 * clients/records.md defines their digest.
 */
public final class SealedRows {
    /** In a query, this stands for the FROM and WHERE of the period's rows. No SQL has that character. */
    static final String FROM_ROWS = "\0";
    /** PostgreSQL, H2 and MySQL raise these for an aggregate beside a bare column, without a GROUP BY. */
    private static final List<String> UNGROUPED = List.of("42803", "90016");
    private static final int UNGROUPED_MYSQL = 1140;

    public final String table;
    final String payee;
    public final String amount;
    /** The currency's SQL is null if the seal names none. */
    final String currency;
    final List<String> also;
    private final Connection connection;
    private final Dialect dialect;
    private final String run;
    private final Output output;
    private final Query statement;
    /** These two answers are null until the server has been asked. */
    private Boolean isAggregate;
    private String listing;

    /**
     * The run is the period's, as {@code kind/job/period}.
     *
     * @param statement the query for what the period's statement pays, or null if the output alone says that
     */
    public SealedRows(Connection connection, String run, SealColumns columns, Output output, Query statement)
            throws SQLException {
        this.statement = statement;
        this.connection = connection;
        this.run = run;
        this.output = output;
        dialect = Dialect.of(connection);
        table = columns.table();
        payee = expressionOf(columns.payee());
        amount = expressionOf(columns.amount());
        currency = columns.currency() == null ? null : expressionOf(columns.currency());
        also = columns.also();
    }

    /** Gives a column's name the server's own quotes. */
    String expressionOf(String column) {
        return OutputEntry.expressionOf(column, Output.quoteOf(dialect));
    }

    /** Returns SQL that casts the value to text. The line break ends any comment in the job's SQL. */
    String text(String value) {
        return "CAST(" + value + "\nAS "
                + (dialect == Dialect.MYSQL ? "CHAR CHARACTER SET utf8mb4) COLLATE utf8mb4_bin" : "VARCHAR)");
    }

    /** Returns SQL that compares the text exactly. A collation may ignore case, accents or trailing spaces. */
    String exact(String text) {
        return switch (dialect) {
            case MYSQL -> "CAST(" + text + " AS BINARY)";
            case POSTGRESQL -> text + " COLLATE \"C\"";
            case OTHER -> text + " || ''";
        };
    }

    /** Returns SQL for the key of a row's transfer: the payee and, after a slash, the currency. */
    String key() {
        if (currency == null) {
            return text(payee);
        }
        String concatenation = dialect == Dialect.MYSQL ? "CONCAT(%s, '/', %s)" : "(%s || '/' || %s)";
        return concatenation.formatted(text(payee), text(currency));
    }

    List<List<String>> select(String sql) throws SQLException {
        Query query = queryOf(sql);
        return Dialect.query(connection, query.sql(), query.parameters());
    }

    /** Tells whether the amount aggregates a payee's rows. Only an aggregate yields a row when it reads none. */
    public boolean isAggregate() throws SQLException {
        if (isAggregate == null) {
            isAggregate = !OutputEntry.isColumn(amount) && yieldsRowWithoutInput();
        }
        return isAggregate;
    }

    /** Returns SQL that lists each key and amount as text. */
    String listing() throws SQLException {
        if (listing == null) {
            listing = buildListing("");
        }
        return listing;
    }

    /** Returns the SQL of the listing, with each amount also as a double. */
    String listingWithValues() throws SQLException {
        return buildListing(", (" + amount + "\n) + 0e0 AS sealed_value");
    }

    private String buildListing(String moreColumns) throws SQLException {
        String amounts = text(amount) + " AS sealed_amount" + moreColumns + FROM_ROWS;
        if (!isAggregate()) {
            return "SELECT " + key() + " AS sealed_payee, " + amounts;
        }
        String grouping = " GROUP BY " + payee + (currency == null ? "" : "\n, " + currency);
        String exactKey = exact(key());
        String mergesPayees = " HAVING min(" + exactKey + ") <> max(" + exactKey + ") LIMIT 1";
        // The exact key is added only if the collation would merge two payees. It changes the query's plan, which may
        // round a sum in another way, and so break a stored seal.
        if (!select("SELECT 1" + FROM_ROWS + grouping + mergesPayees).isEmpty()) {
            grouping += ", " + exactKey;
        }
        return "SELECT min(" + key() + ") AS sealed_payee, " + amounts + grouping;
    }

    /** Returns the names of the table's FLOAT columns on MySQL, in lower case. Other servers write all digits. */
    List<String> readFloatColumns() throws SQLException {
        if (dialect != Dialect.MYSQL) {
            return List.of();
        }
        return Dialect.query(connection, "SHOW COLUMNS FROM " + output.rowsOf(table, dialect).table()).stream()
                .filter(column -> column.get(1).startsWith("float"))
                .map(column -> column.get(0).toLowerCase(Locale.ROOT)).toList();
    }

    /** Reads the table's columns from the catalog, because the login may not select all of them. */
    List<String> readColumnNames() throws SQLException {
        String name = output.rowsOf(table, dialect).table();
        return switch (dialect) {
            case MYSQL -> readFirstColumn("SHOW COLUMNS FROM " + name);
            case POSTGRESQL -> readFirstColumn("SELECT attname FROM pg_attribute WHERE attrelid = CAST(? AS regclass) "
                    + "AND attnum > 0 AND NOT attisdropped", name);
            case OTHER -> Interceptor.exempt(() -> readColumnNamesFromDriver(name));
        };
    }

    private List<String> readFirstColumn(String sql, Object... parameters) throws SQLException {
        return Dialect.query(connection, sql, parameters).stream().map(row -> row.get(0)).toList();
    }

    private List<String> readColumnNamesFromDriver(String name) throws SQLException {
        try (PreparedStatement query = connection.prepareStatement("SELECT * FROM " + name + " WHERE 1 = 0")) {
            ResultSetMetaData columns = query.executeQuery().getMetaData();
            List<String> names = new ArrayList<>();
            for (int column = 1; column <= columns.getColumnCount(); column++) {
                names.add(columns.getColumnName(column));
            }
            return names;
        }
    }

    /** Returns the query for the sealed list, which has each key with its amount. */
    public Query amounts() throws SQLException {
        return statement != null ? statement : earned();
    }

    /** Returns that list as the output alone has it, without a statement. */
    public Query earned() throws SQLException {
        return queryOf(listing());
    }

    /** Returns a query for all columns of one transfer's rows. */
    public Query rowsOf(String transferKey) {
        Query query = queryOf("SELECT *" + FROM_ROWS + " AND " + key() + " = ?");
        List<Object> parameters = new ArrayList<>(List.of(query.parameters()));
        parameters.add(transferKey);
        return new Query(query.sql(), parameters.toArray());
    }

    /** Computes the seal. The query is {@link #amounts}, or one that reads a copy of its result. */
    public String digest(Query amounts) throws SQLException {
        if (statement == null) {
            return digestOfOutput(amounts);
        }
        return digestWithStatement(digestOfOutput(queryOf(listing())), amounts);
    }

    /** The seal of a period with a statement covers both what was earned and what leaves. */
    public String digestWithStatement(String digestOfOutput, Query payable) throws SQLException {
        return Digests.hash(digestOfOutput + "\n" + payable.read(connection));
    }

    private String digestOfOutput(Query amounts) throws SQLException {
        List<String> lines = new ArrayList<>(List.of(run, amounts.read(connection)));
        if (!also.isEmpty()) {
            String columns = also.stream().map(this::expressionOf).collect(Collectors.joining(", "));
            lines.add(queryOf("SELECT " + payee + ", " + columns + FROM_ROWS).read(connection));
        }
        return Digests.hash(String.join("\n", lines));
    }

    private boolean yieldsRowWithoutInput() throws SQLException {
        if (dialect == Dialect.POSTGRESQL) {
            Dialect.query(connection, "SAVEPOINT leasehold_seal");
        }
        try {
            return !select("SELECT " + amount + FROM_ROWS + " AND 1 = 0").isEmpty();
        } catch (SQLException error) {
            if (!UNGROUPED.contains(String.valueOf(error.getSQLState())) && error.getErrorCode() != UNGROUPED_MYSQL) {
                throw error;
            }
            if (dialect == Dialect.POSTGRESQL) {
                Dialect.query(connection, "ROLLBACK TO SAVEPOINT leasehold_seal");
            }
            return true;
        }
    }

    /** Replaces each {@link #FROM_ROWS}, and repeats the period's parameters as often. */
    private Query queryOf(String sql) {
        OutputEntry rows = output.rowsOf(table, dialect);
        String[] pieces = sql.split(FROM_ROWS, -1);
        List<Object> parameters = new ArrayList<>();
        for (int gap = 1; gap < pieces.length; gap++) {
            Collections.addAll(parameters, output.parametersOf(rows, dialect));
        }
        String from = "\nFROM " + rows.table() + " WHERE (" + rows.condition() + ")";
        return new Query(String.join(from, pieces), parameters.toArray());
    }
}
