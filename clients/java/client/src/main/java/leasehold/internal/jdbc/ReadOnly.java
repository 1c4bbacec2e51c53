package leasehold.internal.jdbc;

import java.sql.SQLException;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.internal.link.Link;

/** After a failover, a pool keeps its connections to the former primary, because they still pass its test. */
public final class ReadOnly {
    private static final Set<Integer> MYSQL = Set.of(1290, 1792, 1836); // the server, the transaction, the storage
    private static final int CAUSES = 32; // more would be a circle
    private static final long PAUSE_NS = 1_000_000_000;
    private static final AtomicLong RENEWED = new AtomicLong(System.nanoTime() - PAUSE_NS);

    private ReadOnly() {}

    /** If the server has refused a write, makes the pool replace its connections. The source may be null. */
    public static void leave(Supplier<DataSource> source, Throwable error) {
        long last = RENEWED.get();
        if (!isCauseOf(error) || System.nanoTime() - last < PAUSE_NS) {
            return;
        }
        try {
            DataSource known = source.get();
            if (known != null && RENEWED.compareAndSet(last, System.nanoTime())) {
                ConnectionPool.behind(known).renew();
            }
        } catch (SQLException | RuntimeException hidden) {
            Link.LOG.warn("cannot replace the connections to a read-only database: {}", hidden.toString());
        }
    }

    private static boolean isCauseOf(Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES)
                .anyMatch(cause -> cause instanceof SQLException sql
                        && ("25006".equals(sql.getSQLState()) || MYSQL.contains(sql.getErrorCode())));
    }
}
