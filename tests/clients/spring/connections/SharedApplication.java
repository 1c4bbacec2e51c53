package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.Leasehold;
import leasehold.RunBuilder;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeAll;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** The application's database as test_spring_connections.py has set it up, and its operator. */
abstract class SharedApplication {
    static final String URL = System.getenv("DATABASE");
    /** Another database, with the same tables and no guard. */
    static final String TENANT_URL = System.getenv("TENANT_DATABASE");
    static final boolean IS_MYSQL = !URL.startsWith("jdbc:postgresql");
    static final JdbcTemplate OTHER = new JdbcTemplate(new DriverManagerDataSource(URL));
    static final String PAY = "INSERT INTO payout (name) VALUES (?)";
    static ConfigurableApplicationContext beans;
    static Leasehold client;
    static DataSource source;

    final String name = contract();

    @EnableAutoConfiguration
    static class Application {}

    /** The tests of all classes share one application, which ends with the JVM. */
    @BeforeAll
    static void start() {
        if (beans != null) {
            return;
        }
        Awaitility.setDefaultTimeout(Duration.ofSeconds(60));
        beans = new SpringApplicationBuilder(Application.class).run("--leasehold.brokers=" + System.getenv("BROKERS"),
                "--leasehold.answer-timeout=90s", "--spring.sql.init.mode=never", "--spring.datasource.url=" + URL,
                "--spring.batch.job.enabled=false", "--spring.data.jpa.repositories.enabled=false",
                "--logging.level.root=WARN");
        client = beans.getBean(Leasehold.class);
        source = beans.getBean(DataSource.class);
    }

    static String contract() {
        String name = UUID.randomUUID().toString();
        OTHER.update("INSERT INTO contract VALUES (?, 70)", name);
        return name;
    }

    static RunBuilder guarded(String name, DataSource source) {
        return client.run("settlement", name).database(source).resources("contract/" + name);
    }

    static HikariDataSource hikari(String url, int size) {
        var pool = new HikariDataSource();
        pool.setJdbcUrl(url);
        pool.setMaximumPoolSize(size);
        return pool;
    }

    /** As the starter does with a bean. */
    static DataSource asBean(DataSource source) {
        return (DataSource) beans.getBeanFactory().initializeBean(source, UUID.randomUUID().toString());
    }

    static int count(JdbcTemplate database, String table, String name) {
        return database.queryForObject("SELECT count(*) FROM " + table + " WHERE name = ?", int.class, name);
    }

    static void leasectl(String... words) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(Stream.concat(Stream.of(System.getenv("LEASECTL")), Stream.of(words))
                .toList()).redirectErrorStream(true).start();
        String said = new String(process.getInputStream().readAllBytes());
        assertEquals(0, process.waitFor(), said);
    }

    static void cancel(String name) throws IOException, InterruptedException {
        leasectl("cancel", "settlement/" + name, "--actor", "ann", "--reason", "wrong month", "--app-database",
                System.getenv("APP_DATABASE"));
    }

    static void assertCause(Class<? extends Throwable> type, Throwable error) {
        assertTrue(Stream.iterate(error, Objects::nonNull, Throwable::getCause).anyMatch(type::isInstance),
                error.toString());
    }
}
