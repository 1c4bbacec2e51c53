package leasehold.internal.basis;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import leasehold.LeaseException;
import leasehold.internal.jdbc.Borrowed;
import leasehold.internal.jdbc.Database;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/**
 * What the application's database guards of a run.
 *
 * @param types those of the run's types that have a guard
 * @param pinned the ids, by their guard's name, that the holder must pin because the coordinator does not see them
 * @param needsPin also true without such ids, if the database has fenced tables
 * @param server tells the connections to this database from others
 * @param address how it is reached, which after a failover leads to another server
 */
public record Guards(Database database, Set<String> types, Map<String, List<String>> pinned, boolean needsPin,
        Dialect dialect, Object server, String address) {
    private static final Set<String> NO_SUCH_TABLE = Set.of("42P01", "3F000", "42S02");
    private static final int MYSQL_NO_SUCH_DATABASE = 1049;
    private static final int NAME_COLUMN = 3;
    private static final int MYSQL_DENIED = 1142; // also for a missing view, if the login has privileges on single ones

    /** The view of the types lacks the guards' names. Such a guard must not pass for none. */
    private static final class OutdatedGuardException extends RuntimeException {}

    /** Null if none of the resources is guarded there, and no table is fenced. */
    public static Guards find(Database database, Collection<String> resources) {
        try (Borrowed borrowed = database.borrow(true)) {
            return find(database, borrowed.connection, resources);
        } catch (OutdatedGuardException outdated) {
            throw Messages.RECORD_OUTDATED.reason("lease_guard").toException();
        } catch (SQLException | RuntimeException error) {
            String message = "cannot read lease_guard in the application's database: " + error.getMessage();
            if (error instanceof SQLException sql && "42501".equals(sql.getSQLState())) {
                message += "; GRANT USAGE ON SCHEMA lease_guard to this login";
            } else if (error instanceof SQLException sql && sql.getErrorCode() == MYSQL_DENIED) {
                message += "; GRANT SELECT, EXECUTE ON lease_guard.* to this login";
            }
            if (!resources.isEmpty()) {
                throw new LeaseException(message, error);
            }
            Link.LOG.warn("{}; fenced tables there will refuse this run's rows", message);
            return null;
        }
    }

    /** For a database that the application has not named. Null unless one of the resources is guarded there. */
    public static Guards findUnasked(Database database, Collection<String> resources) {
        try (Borrowed borrowed = database.borrow(true)) {
            Guards guards = existIn(borrowed.connection) ? find(database, borrowed.connection, resources) : null;
            return guards == null || guards.types.isEmpty() ? null : guards;
        } catch (OutdatedGuardException outdated) {
            throw Messages.RECORD_OUTDATED.reason("lease_guard").toException();
        } catch (SQLException | RuntimeException error) {
            Link.LOG.warn("could not look for guards in the application's DataSource: {}", error.getMessage());
            return null;
        }
    }

    /** The guards may be null. */
    public static void requireAll(Guards guards, Collection<String> resources) {
        for (String resource : resources) {
            String type = resource.split("/", 2)[0];
            if (guards == null || !guards.types.contains(type)) {
                throw new LeaseException(Messages.NO_GUARD.of(type));
            }
        }
    }

    /** The types to pin. A guard's name is its type, alone or with @ and its schema. */
    public List<String> pinnedTypes() {
        return pinned.keySet().stream().map(name -> name.split("@", 2)[0]).toList();
    }

    /** Whether the connection's database has a guard, whichever runs it knows. */
    static boolean existIn(Connection connection) throws SQLException {
        return switch (Dialect.of(connection)) {
            case POSTGRESQL -> Dialect.value(connection, "SELECT to_regnamespace('lease_guard')") != null;
            case MYSQL -> Dialect.value(connection,
                    "SELECT 1 FROM information_schema.schemata WHERE schema_name = 'lease_guard'") != null;
            case OTHER -> false;
        };
    }

    private static Guards find(Database database, Connection connection, Collection<String> resources)
            throws SQLException {
        Dialect dialect = Dialect.of(connection);
        if (dialect == Dialect.OTHER || resources.isEmpty() && !existIn(connection)) {
            return null;
        }
        Map<String, Boolean> needsPin = new HashMap<>();
        Map<String, String> names = new HashMap<>();
        for (List<String> row : resources.isEmpty() ? List.<List<String>>of() : read(connection, "types")) {
            needsPin.put(row.get(1), row.get(0) != null);
            if (row.get(0) == null) {
                continue; // In the coordinator's own database, a guard needs no pin and has no name.
            }
            if (row.size() <= NAME_COLUMN) {
                throw new OutdatedGuardException();
            }
            names.put(row.get(1), row.get(NAME_COLUMN));
        }
        Map<String, List<String>> pinned = new TreeMap<>();
        Set<String> types = new TreeSet<>();
        for (String resource : resources) {
            String[] parts = resource.split("/", 2);
            if (needsPin.containsKey(parts[0])) {
                types.add(parts[0]);
            }
            if (parts.length == 2 && needsPin.getOrDefault(parts[0], false)) {
                pinned.computeIfAbsent(names.get(parts[0]), name -> new ArrayList<>()).add(parts[1]);
            }
        }
        boolean hasPin = !pinned.isEmpty()
                || read(connection, "fenced_tables").stream().anyMatch(row -> row.get(0) != null);
        return types.isEmpty() && !hasPin ? null : new Guards(database, types, pinned, hasPin, dialect,
                Dialect.identify(connection), Dialect.addressOf(connection));
    }

    /** The view's rows, each after a value that is null unless it needs a pin. The database may lack the view. */
    private static List<List<String>> read(Connection connection, String view) throws SQLException {
        try {
            return Dialect.query(connection,
                    "SELECT CASE WHEN v.needs_pin THEN 'y' END, v.* FROM lease_guard." + view + " v");
        } catch (SQLException error) {
            if (NO_SUCH_TABLE.contains(String.valueOf(error.getSQLState()))
                    || error.getErrorCode() == MYSQL_NO_SUCH_DATABASE
                    || error.getErrorCode() == MYSQL_DENIED && view.equals("fenced_tables")) {
                return List.of();
            }
            throw error;
        }
    }
}
