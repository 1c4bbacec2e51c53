package leasehold;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import software.amazon.jdbc.ConnectionInfo;
import software.amazon.jdbc.Driver;
import software.amazon.jdbc.DriverConnectionProvider;
import software.amazon.jdbc.HostSpec;
import software.amazon.jdbc.targetdriverdialect.TargetDriverDialect;

/** ProxiesProbe isolation|digest|moving URL [QUERY]: the Java side of jobs/test_java_proxies.py. */
public final class ProxiesProbe {
    private ProxiesProbe() {}

    /** Spells the loopback host in two ways, as the wrapper's plugins go from a cluster's name to an instance's. */
    private static final class Moving extends DriverConnectionProvider {
        private final AtomicInteger count = new AtomicInteger();

        Moving() throws SQLException {
            super(new com.mysql.cj.jdbc.Driver());
        }

        @Override
        public ConnectionInfo connect(String protocol, software.amazon.jdbc.dialect.Dialect dialect,
                TargetDriverDialect driver, HostSpec host, Properties properties) throws SQLException {
            var other = new software.amazon.jdbc.HostSpecBuilder(host.getHostAvailabilityStrategy())
                    .host(count.incrementAndGet() % 2 == 0 ? "localhost" : "127.0.0.1").port(host.getPort()).build();
            return super.connect(protocol, dialect, driver, other, properties);
        }
    }

    public static void main(String[] words) throws Exception {
        if (words[0].equals("moving")) {
            Driver.setCustomConnectionProvider(new Moving());
        }
        try (var pool = new HikariDataSource()) {
            pool.setJdbcUrl(words[1]);
            if (words[0].equals("digest")) {
                try (Connection connection = pool.getConnection()) {
                    System.out.println("answer " + new Query(words[2], new Object[0]).read(connection));
                }
            } else {
                settle(pool, words[0].equals("isolation"));
            }
        }
    }

    private static void settle(HikariDataSource pool, boolean showsIsolation) {
        try (Leasehold client = Leasehold.builder().build()) {
            System.out.println("answer " + client.job("job-" + UUID.randomUUID(), "2026-06").database(pool)
                    .reads("contract/*").watch("SELECT id FROM album").execute(job -> job.inChunks(0, after -> {
                        if (showsIsolation) {
                            String level = Dialect.value(job.connection(), "SHOW transaction_isolation");
                            System.out.println("answer " + level);
                        }
                        Dialect.query(job.connection(), "INSERT INTO payout (rate) VALUES (70)");
                        pool.getHikariPoolMXBean().softEvictConnections();
                        return after < 3 ? after + 1 : null;
                    })));
        }
    }
}
