package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.basis.Digests;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Wire;

/**
 * The sealed columns of one period, as its plan describes them. docs/reference/job-record.md defines their digest.
 *
 * @param run the label of the period's run
 */
public record Sealed(String run, JsonNode columns, Output output) {
    private static final Pattern SUM = Pattern.compile("(?i)\\s*SUM\\s*\\(");

    /** As a plan stores it. The columns are the payee, the amount, and any others. */
    public static ObjectNode describe(List<String> output, List<String> columns) {
        if (output.isEmpty()) {
            throw new IllegalArgumentException("a seal covers a job's declared output, so the job needs output");
        }
        if (columns.stream().anyMatch(String::isBlank) || columns.get(0).equals(columns.get(1))) {
            throw new IllegalArgumentException("a seal needs a payee and an amount, which are different columns");
        }
        ObjectNode sealing = Wire.object().put("table", Entry.tableIn(output, columns.get(0) + " " + columns.get(1)))
                .put("payee", columns.get(0)).put("amount", columns.get(1));
        columns.stream().skip(2).forEach(sealing.putArray("also")::add);
        return sealing;
    }

    String table() {
        return columns.path("table").asText();
    }

    /** For each payee and amount, as text. */
    Query amounts(Dialect dialect) {
        String text = dialect == Dialect.MYSQL ? " AS CHAR CHARACTER SET utf8mb4) COLLATE utf8mb4_bin" : " AS VARCHAR)";
        String payee = expressionOf(columns.path("payee"), dialect);
        String amount = expressionOf(columns.path("amount"), dialect);
        return output.select("CAST(" + payee + text + " AS sealed_payee, CAST(" + amount + text + " AS sealed_amount",
                table(), SUM.matcher(amount).lookingAt() ? " GROUP BY " + payee : "", dialect);
    }

    String digest(Connection connection) throws SQLException {
        return digest(connection, amounts(Dialect.of(connection)));
    }

    /** {@code amounts} may read a copy of the payees and amounts. */
    String digest(Connection connection, Query amounts) throws SQLException {
        List<String> lines = new ArrayList<>(List.of(run, amounts.read(connection)));
        if (!columns.path("also").isEmpty()) {
            Dialect dialect = Dialect.of(connection);
            List<JsonNode> also = new ArrayList<>();
            columns.get("also").forEach(also::add);
            lines.add(output.select(Stream.concat(Stream.of(columns.path("payee")), also.stream())
                    .map(one -> expressionOf(one, dialect)).collect(Collectors.joining(", ")), table(), "", dialect)
                    .read(connection));
        }
        return Digests.hash(String.join("\n", lines));
    }

    private static String expressionOf(JsonNode column, Dialect dialect) {
        return Entry.expressionOf(column.asText(), Output.quoteOf(dialect));
    }
}
