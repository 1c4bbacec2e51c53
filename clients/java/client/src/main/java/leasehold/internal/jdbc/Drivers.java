package leasehold.internal.jdbc;

import java.lang.reflect.Field;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import leasehold.internal.link.Link;

/** Looks behind a driver that wraps another, as AWS's does. */
public final class Drivers {
    private static final int WRAPPERS = 16; // more would be a circle
    private static final String AWS = "software.amazon.jdbc.";

    private Drivers() {}

    /** The first word of the innermost driver's name. */
    public static String nameOf(Connection connection) throws SQLException {
        List<DatabaseMetaData> layers = layersOf(connection);
        return layers.get(layers.size() - 1).getDriverName().split(" ")[0];
    }

    public static boolean isWrapped(Connection connection) throws SQLException {
        return !connection.getMetaData().getDriverName().startsWith(nameOf(connection));
    }

    /**
     * As it was configured. AWS's wrapper gives that of the instance that it has chosen for now, which counts only for
     * a read-only connection, because that may be a replica's.
     */
    static String urlOf(Connection connection) throws SQLException {
        for (DatabaseMetaData layer : layersOf(connection)) {
            if (layer.getClass().getName().startsWith(AWS) && !connection.isReadOnly()) {
                try {
                    Connection wrapper = layer.getConnection();
                    Field url = wrapper.getClass().getDeclaredField("originalUrl");
                    url.setAccessible(true);
                    return (String) url.get(wrapper);
                } catch (ReflectiveOperationException | RuntimeException unknown) {
                    Link.LOG.warn("cannot read the URL of AWS's wrapper, so a failover may fail attempts until the "
                            + "pool has replaced its connections: {}", unknown.toString());
                }
            }
        }
        return connection.getMetaData().getURL();
    }

    /** From the outermost. */
    private static List<DatabaseMetaData> layersOf(Connection connection) throws SQLException {
        List<DatabaseMetaData> layers = new ArrayList<>();
        for (DatabaseMetaData next = connection.getMetaData(); !layers.contains(next) && layers.size() < WRAPPERS;) {
            layers.add(next);
            try {
                next = next.unwrap(DatabaseMetaData.class);
            } catch (SQLException wrapsNothing) {
                break;
            }
        }
        return layers;
    }
}
