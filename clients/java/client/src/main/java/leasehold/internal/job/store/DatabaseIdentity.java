package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.LeaseException;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/**
 * Names the database that a job is in; messages call that its {@code place}. A dump that is restored over the database
 * has the same identity, and a copy has another.
 */
public final class DatabaseIdentity {
    /** Every client must give the same text. The address tells a clone of the whole server from its original. */
    private static final Map<Dialect, String> QUERIES = Map.of(
            Dialect.POSTGRESQL, "SELECT concat(current_database(), '.', current_schema(), ' at ', "
                    + "host(inet_server_addr()), ':', current_setting('port'), ' #', "
                    + "left(md5(system_identifier::text), 8)) FROM pg_control_system()",
            Dialect.MYSQL, "SELECT CONCAT(DATABASE(), ' at ', @@hostname, ':', @@port, ' #', "
                    + "LEFT(SHA2(CONCAT(@@server_id, @@datadir), 256), 8))");

    private DatabaseIdentity() {}

    /** Returns null if the server cannot tell. */
    public static String find(JobStore store) {
        var identity = new AtomicReference<String>();
        try {
            store.transactUnleased(connection -> identity.set(store.table().findPlace(connection)));
        } catch (LeaseException error) {
            Link.LOG.warn(Messages.PLACE_UNKNOWN.of(error.getMessage()));
        }
        return identity.get();
    }

    static String of(Connection connection) throws SQLException {
        String query = QUERIES.get(Dialect.of(connection));
        return query == null ? null : Dialect.value(connection, query);
    }
}
