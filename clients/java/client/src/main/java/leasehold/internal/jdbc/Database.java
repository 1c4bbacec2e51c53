package leasehold.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Set;
import javax.sql.DataSource;
import leasehold.internal.link.Link;

/**
 * One of the application's databases: where its DataSource led on the thread that started the run, whatever the routing
 * of later threads. The work may hold every connection of the pool, so the client does not wait for one if it can open
 * its own.
 */
public final class Database {
    private static final Set<String> REJECTED = Set.of("08004", "08P01"); // too many connections, also to PgBouncer

    private final DataSource source;
    private final ConnectionPool pool;

    public Database(DataSource source) {
        this.source = source;
        pool = ConnectionPool.behind(source);
    }

    /** Equal for those that lead to the same pool. */
    public Object key() {
        return pool.source();
    }

    /** For a short use. It is the pool's unless that is full. */
    public Borrowed borrow(boolean autoCommit) throws SQLException {
        return Interceptor.exempt(() -> new Borrowed(pool.isFull() ? own(null) : pooled(), autoCommit));
    }

    /** Has the session that the work will get, which a wrapper around the pool may set up. */
    public Borrowed borrowLikeWork() throws SQLException {
        return key() == source ? borrow(false) : Interceptor.exempt(() -> new Borrowed(pooled(), false));
    }

    /** For a long use, in autocommit mode. It is not the pool's, unless only those lead to the server. */
    public Borrowed connect(Object server) throws SQLException {
        return Interceptor.exempt(() -> new Borrowed(own(server), true));
    }

    /**
     * A new connection in autocommit mode, to whichever server has that {@link Dialect#addressOf address} now. Null if
     * the pool cannot open one, or the server has no room for it. Throws if no server answers.
     */
    public Borrowed connectAnew(String address) throws SQLException {
        return Interceptor.exempt(() -> {
            Connection connection;
            try {
                connection = pool.connect();
            } catch (SQLException | RuntimeException error) {
                String state = error instanceof SQLException sql ? String.valueOf(sql.getSQLState()) : "";
                if (state.startsWith("08") && !REJECTED.contains(state)) {
                    throw error;
                }
                Link.LOG.warn("cannot open a connection beside the pool, so a failover may go unnoticed: {}",
                        error.toString());
                return null;
            }
            Borrowed borrowed = connection == null ? null : new Borrowed(connection, true);
            boolean isThere = false;
            try {
                isThere = borrowed != null && address.equals(Dialect.addressOf(connection));
                return isThere ? borrowed : null;
            } finally {
                if (borrowed != null && !isThere) {
                    borrowed.close();
                }
            }
        });
    }

    /** Takes a connection and returns it, which makes a pool test its idle ones and replace those that are dead. */
    public void exercisePool() {
        try {
            pool.source().getConnection().close();
        } catch (SQLException | RuntimeException error) {
            Link.LOG.debug("the pool has no connection: {}", error.getMessage());
        }
    }

    private Connection own(Object server) throws SQLException {
        Connection connection = null;
        try {
            connection = pool.connect();
            if (connection != null && (server == null || server.equals(Dialect.identify(connection)))) {
                return connection;
            }
        } catch (SQLException | RuntimeException error) {
            Link.LOG.warn("cannot open a connection beside the pool, and will wait for the pool: {}", error.toString());
        }
        if (connection != null) {
            connection.close();
        }
        return pooled();
    }

    private Connection pooled() throws SQLException {
        boolean isRerouted = !pool.equals(ConnectionPool.behind(source));
        Connection connection = (isRerouted ? pool.source() : source).getConnection();
        if (Frameworks.manage(connection)) {
            connection.close();
            throw new SQLException("the DataSource returned the connection of the open transaction; "
                    + "give Leasehold the pool itself instead of a transaction-aware proxy");
        }
        return connection;
    }
}
