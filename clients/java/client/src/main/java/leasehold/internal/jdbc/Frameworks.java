package leasehold.internal.jdbc;

import java.sql.Connection;
import java.util.List;
import java.util.ServiceLoader;
import leasehold.Transaction;

/** The frameworks whose transactions the client sees. */
public final class Frameworks {
    public static final List<Transaction.Finder> FINDERS = ServiceLoader
            .load(Transaction.Finder.class, Frameworks.class.getClassLoader()).stream()
            .map(ServiceLoader.Provider::get).toList();

    private Frameworks() {}

    /** Whether this thread is in a framework's transaction that has the connection, or in any for null. */
    public static boolean manage(Connection connection) {
        return FINDERS.stream().anyMatch(finder -> finder.isOpen(connection));
    }
}
