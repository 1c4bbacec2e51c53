package leasehold.internal.jdbc;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.internal.link.Link;

/**
 * The pool behind a DataSource, which can say whether it is full and open a connection that it does not count. The
 * pools are optional libraries, so their methods are called by name.
 */
record ConnectionPool(DataSource source, Kind kind) {
    private static final int WRAPPERS = 16; // more would be a circle

    enum Kind {
        HIKARI("com.zaxxer.hikari.HikariDataSource"),
        TOMCAT("org.apache.tomcat.jdbc.pool.DataSource"),
        DBCP("org.apache.commons.dbcp2.BasicDataSource"),
        UNKNOWN("");

        /** Null if the application lacks it. */
        private final Class<?> type;

        Kind(String name) {
            Class<?> found;
            try {
                found = Class.forName(name, false, ConnectionPool.class.getClassLoader());
            } catch (ClassNotFoundException | LinkageError absent) {
                found = null;
            }
            type = found;
        }
    }

    /** The pool that the source, with its proxies and routing, leads to on this thread. */
    static ConnectionPool behind(DataSource outermost) {
        DataSource source = outermost;
        try {
            for (int depth = 0; depth < WRAPPERS; depth++) {
                Method inner = find(source, "getTargetDataSource", "determineTargetDataSource");
                if (inner == null || !(Interceptor.forward(source, inner, null) instanceof DataSource next)) {
                    break;
                }
                source = next;
            }
            for (Kind kind : Kind.values()) {
                if (kind.type != null && (kind.type.isInstance(source) || source.isWrapperFor(kind.type))) {
                    return new ConnectionPool(kind.type.isInstance(source) ? source
                            : (DataSource) source.unwrap(kind.type), kind);
                }
            }
        } catch (SQLException | RuntimeException hidden) {
            Link.LOG.debug("cannot look behind a DataSource: {}", hidden.toString());
        }
        return new ConnectionPool(source, Kind.UNKNOWN);
    }

    /** Whether a caller might have to wait for a connection to come back. */
    boolean isFull() throws SQLException {
        return switch (kind) {
            case HIKARI -> { // while it grows, those who wait may take every connection that it has room for
                Object pool = get("getHikariPoolMXBean");
                yield pool != null && ((int) call(pool, "getThreadsAwaitingConnection") > 0
                        || (int) call(pool, "getActiveConnections") >= (int) get("getMaximumPoolSize"));
            }
            case TOMCAT -> (int) get("getActive") >= (int) get("getMaxActive");
            case DBCP -> (int) get("getMaxTotal") >= 0 && (int) get("getNumActive") >= (int) get("getMaxTotal");
            case UNKNOWN -> false;
        };
    }

    /** The pool replaces its connections. One that is in use is left alone until it comes back. */
    void renew() throws SQLException {
        switch (kind) {
            case HIKARI -> call(get("getHikariPoolMXBean"), "softEvictConnections");
            case TOMCAT -> get("purge");
            case DBCP -> call(get("getConnectionPool"), "clear"); // only the idle ones
            default -> Link.LOG.warn("the database is read-only. If it has failed over, the pool {} may keep its "
                    + "connections to the former primary: then restart the application", source.getClass().getName());
        }
    }

    /** A new connection with the pool's driver settings, login, schema and first statements. Null if unknown. */
    Connection connect() throws SQLException {
        return switch (kind) {
            case HIKARI -> {
                var driver = (DataSource) call(get("getHikariPoolMXBean"), "getUnwrappedDataSource");
                String user = (String) get("getUsername");
                yield prepare(user == null ? driver.getConnection()
                        : driver.getConnection(user, (String) get("getPassword")),
                        get("getCatalog"), get("getSchema"), Stream.ofNullable(get("getConnectionInitSql")).toList());
            }
            case TOMCAT -> {
                Object pooled = tomcatConnection();
                call(pooled, "connect");
                yield prepare((Connection) call(pooled, "getConnection"), null, null,
                        Stream.ofNullable(get("getInitSQL")).toList());
            }
            case DBCP -> prepare((Connection) call(get("createConnectionFactory"), "createConnection"),
                    get("getDefaultCatalog"), get("getDefaultSchema"), (List<?>) get("getConnectionInitSqls"));
            case UNKNOWN -> null;
        };
    }

    private Object tomcatConnection() throws SQLException {
        try {
            return Class.forName("org.apache.tomcat.jdbc.pool.PooledConnection").getConstructors()[0]
                    .newInstance(get("getPoolProperties"), get("getPool"));
        } catch (ReflectiveOperationException error) {
            throw new SQLException("cannot use Tomcat's pool: " + error, error);
        }
    }

    private static Connection prepare(Connection connection, Object catalog, Object schema, List<?> statements)
            throws SQLException {
        try (Statement statement = connection.createStatement()) {
            connection.setAutoCommit(true);
            if (catalog != null) {
                connection.setCatalog((String) catalog);
            }
            if (schema != null) {
                connection.setSchema((String) schema);
            }
            for (Object sql : statements) {
                statement.execute((String) sql);
            }
            return connection;
        } catch (SQLException | RuntimeException error) {
            connection.close();
            throw error;
        }
    }

    private Object get(String name) throws SQLException {
        return call(source, name);
    }

    private static Object call(Object target, String name) throws SQLException {
        Method method = find(target, name);
        if (method == null) {
            throw new SQLException(target.getClass() + " has no method " + name);
        }
        return Interceptor.forward(target, method, null);
    }

    private static Method find(Object target, String... names) {
        return Stream.<Class<?>>iterate(target.getClass(), Objects::nonNull, Class::getSuperclass)
                .flatMap(type -> Stream.of(type.getDeclaredMethods())).filter(one -> one.getParameterCount() == 0
                        && Arrays.asList(names).contains(one.getName()) && one.trySetAccessible())
                .findFirst().orElse(null);
    }
}
