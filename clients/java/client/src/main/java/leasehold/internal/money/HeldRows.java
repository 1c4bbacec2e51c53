package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.job.store.StoredJson;
import leasehold.internal.link.Wire;

/** The outbox's rows of transfers on hold, in the last minute before they are due. */
record HeldRows(Connection connection, String kind) {
    static final int LEAD_S = 60;
    private static final int PAGE = 1000;
    private static final String SOON_MYSQL = "kind = ? AND is_sent = 0 "
            + "AND due_at BETWEEN UTC_TIMESTAMP(6) AND UTC_TIMESTAMP(6) + INTERVAL " + LEAD_S + " SECOND";
    private static final String SOON =
            "kind = ? AND serial IS NULL AND due_at BETWEEN now() AND now() + interval '" + LEAD_S + " s'";

    List<String> readNames() throws SQLException {
        String rows = isMysql() ? "CONVERT(name USING utf8mb4) FROM leasehold_outbox WHERE " + SOON_MYSQL
                : "name FROM lease_outbox.item WHERE " + SOON;
        String query = "SELECT " + rows + " AND payload LIKE ? ORDER BY due_at LIMIT " + PAGE;
        return Dialect.query(connection, query, kind, "%\"held\"%").stream().map(row -> row.get(0)).toList();
    }

    /** Returns null if the row has been forwarded, postponed, set aside or replaced meanwhile. */
    String readPayload(String name, boolean locks) throws SQLException {
        if (isMysql()) {
            String query = "SELECT payload FROM leasehold_outbox FORCE INDEX (PRIMARY) WHERE " + SOON_MYSQL
                    + " AND name = ?" + (locks ? " FOR UPDATE" : "");
            return Dialect.value(connection, query, kind, Wire.utf8(name));
        }
        String query = "SELECT payload FROM lease_outbox.item WHERE (" + SOON + ") IS TRUE AND kind = ? AND name = ?";
        return Dialect.value(connection, query, kind, kind, name);
    }

    /** Makes the row due after that delay, unless it has changed. This must begin its transaction. */
    void move(OutboxTable outbox, String name, Duration delay) throws SQLException {
        if (!isMysql()) { // The login may not lock the row. At this level, the write fails if the row has changed.
            Dialect.query(connection, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ");
        }
        JsonNode payload = StoredJson.parse(readPayload(name, true));
        if (payload.path("held").asBoolean()) {
            outbox.store(connection, kind, List.of(name), payload, delay);
        }
    }

    private boolean isMysql() throws SQLException {
        return Dialect.of(connection) == Dialect.MYSQL;
    }
}
