package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import javax.sql.DataSource;

/**
 * What the application's database guards of a run's resources.
 *
 * @param pinned the ids by type that the holder must pin, because the coordinator does not see their tables
 * @param server tells the connections to this database from others
 * @param address the URL and user by which it is reached
 */
record Guards(DataSource source, Map<String, List<String>> pinned, Object server, String address) {
    private static final Set<String> NO_SUCH_TABLE = Set.of("42P01", "3F000", "42S02");
    private static final int MYSQL_NO_SUCH_DATABASE = 1049;

    /** Null if none of the resources is guarded there. */
    static Guards find(DataSource source, Collection<String> resources) {
        if (source == null || resources.isEmpty()) {
            return null;
        }
        try {
            return Borrowed.call(source, connection -> find(source, connection, resources));
        } catch (SQLException error) {
            if (NO_SUCH_TABLE.contains(String.valueOf(error.getSQLState()))
                    || error.getErrorCode() == MYSQL_NO_SUCH_DATABASE) {
                return null; // the coordinator then reports the types as unguarded
            }
            throw new LeaseException("cannot read lease_guard.types in the application's database: "
                    + error.getMessage(), error);
        }
    }

    private static Guards find(DataSource source, Connection connection, Collection<String> resources)
            throws SQLException {
        if (Dialect.of(connection) == Dialect.OTHER) {
            return null;
        }
        Map<String, Boolean> needsPin = new TreeMap<>();
        Dialect.query(connection, "SELECT type, CASE WHEN needs_pin THEN 'y' ELSE 'n' END FROM lease_guard.types")
                .forEach(row -> needsPin.put(row.get(0), row.get(1).equals("y")));
        Map<String, List<String>> pinned = new TreeMap<>();
        boolean isGuarded = false;
        for (String resource : resources) {
            String[] parts = resource.split("/", 2);
            isGuarded |= needsPin.containsKey(parts[0]);
            if (parts.length == 2 && needsPin.getOrDefault(parts[0], false)) {
                pinned.computeIfAbsent(parts[0], type -> new ArrayList<>()).add(parts[1]);
            }
        }
        return isGuarded ? new Guards(source, pinned, Dialect.identify(connection), addressOf(connection)) : null;
    }

    boolean areBehind(Connection connection) throws SQLException {
        return server.equals(Dialect.identify(connection));
    }

    /** Whether the connection was opened like this database's. After a failover, that leads to another server. */
    boolean shareAddressWith(Connection connection) throws SQLException {
        return address.equals(addressOf(connection));
    }

    private static String addressOf(Connection connection) throws SQLException {
        return connection.getMetaData().getUserName() + " " + connection.getMetaData().getURL();
    }
}
