package leasehold;

import static leasehold.RuleTables.each;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import leasehold.internal.files.DerivedFiles;
import leasehold.internal.jdbc.Dialect;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** The Deleter compares files and not strings, and keeps a file in doubt. The store is a real folder. */
class FileNamesTest {
    @TempDir Path folders;

    private final class Site implements AutoCloseable {
        final Path root = Files.createTempDirectory(folders, "site").resolve("store");
        final Store store = Store.of(root);
        final DriverManagerDataSource database = new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID());
        final Connection connection = database.getConnection();
        final TestLeasehold kit = new TestLeasehold(Leasehold.builder().database(database));
        final Deleter deleter =
                new Deleter(new FileColumns().holding("document.file"), store).quarantine(Duration.ofDays(1));

        Site() throws Exception {
            Dialect.query(connection, "CREATE TABLE document (file varchar(999))");
            connection.setAutoCommit(false);
            store.putProbe("docs/a");
            Files.createDirectory(root.resolveSibling("volume"));
            for (List<String> link : RuleTables.rows("paths", 2)) {
                Files.createSymbolicLink(root.resolve(link.get(0)), Path.of(link.get(1).replace("ROOT", "" + root)));
            }
        }

        void use(String name) throws SQLException {
            Dialect.query(connection, "INSERT INTO document VALUES (?)", name);
            connection.commit();
        }

        void enqueue(String key, Object payload) throws SQLException {
            kit.client().outbox("files").enqueue(connection, key, payload, Duration.ZERO);
        }

        void work(String key) {
            assertEquals("finished", kit.handleBatch(kit.item("files", key, kit.payload("files", key)), deleter));
        }

        void drop(String... keys) throws SQLException {
            for (String key : keys) {
                enqueue(key, null);
                work(key);
            }
        }

        Map<String, String> report() throws Exception {
            Map<String, String> lines = new HashMap<>();
            deleter.report(kit.client(), "files", null, Duration.ZERO,
                    line -> lines.put(line.subject(), line.type() + ": " + line.detail()), progress -> { });
            return lines;
        }

        @Override
        public void close() throws SQLException {
            kit.close();
            connection.close();
        }
    }

    @TestFactory
    Stream<DynamicTest> paths() {
        return each("paths", 3, row -> {
            try (var site = new Site()) {
                String name = row.get(0).replace("ROOT", site.root.toString());
                boolean keeps = row.get(2).equals("yes");
                site.use(name);
                assertEquals(row.get(1), site.store.canonicalKey(name));
                assertEquals(keeps, !site.report().containsKey("docs/a"));
                site.drop("docs/a", "./docs//a");
                assertEquals(keeps, site.store.exists("docs/a"));
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> successors() {
        return each("successors", 4, row -> {
            try (var site = new Site()) {
                String stored = row.get(2);
                boolean isKept = !row.get(3).equals("-");
                site.store.putProbe("old");
                site.use(row.get(1));
                if (stored.startsWith("=")) {
                    Files.createLink(site.root.resolve(stored.substring(1)), site.root.resolve("old"));
                } else if (!stored.equals("-")) {
                    site.store.putProbe(stored);
                }
                List<String> names = words("old " + row.get(0));
                for (int at = 1; at < names.size(); at++) {
                    site.enqueue(names.get(at - 1), Map.of("leasehold.successor", names.get(at)));
                }
                if (stored.equals("-")) {
                    assertTrue(site.report().get("old").endsWith(isKept ? "[" + row.get(3) + "]" : "quarantined"));
                }
                site.work("old");
                assertEquals(isKept, site.store.exists("old"));
                assertTrue(site.report().get("old").startsWith(isKept ? "queued" : "quarantined"));
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> derived() {
        return each("derived", 3, row -> {
            try (var derived = new DerivedFiles()) {
                derived.addOriginal(row.get(0));
                assertEquals(row.get(2).equals("yes") ? Map.of(row.get(1), row.get(0)) : Map.of(),
                        derived.originalsOf(List.of(row.get(1))));
            }
        });
    }

    @Test
    void aThumbnailIsNoOrphan() throws Exception {
        try (var site = new Site()) {
            site.store.putProbe("docs/a.small");
            site.use("second");
            assertTrue(site.report().get("docs/a.small").startsWith("derived"));
        }
    }

    @Test
    void aLinkIsRestoredAndErasedWithItsFile() throws Exception {
        try (var site = new Site()) {
            Leasehold client = site.kit.client();
            site.drop("docs/a", "docs/link");
            assertEquals("restored", site.deleter.restore(client, "files", List.of("./current/link")).get(0).type());
            assertTrue(Files.exists(site.root.resolve("docs/link")));
            Finding finding = site.deleter.erase(client, "files", "./current/link", "ann", "a leak");
            assertEquals("erased", finding.type());
            assertTrue(finding.detail().endsWith(": docs/a"), finding.detail());
            assertFalse(site.store.exists("docs/a") || site.store.exists("docs/link"));
            site.use("absolute");
            assertTrue(site.report().get("absolute").startsWith("missing"));
        }
    }

    @Test
    void anErasureNamesATargetOutsideTheStore() throws Exception {
        try (var site = new Site()) {
            Path outside = Files.createFile(site.root.resolveSibling("volume/scan"));
            Files.createSymbolicLink(site.root.resolve("imported"), outside);
            Finding finding = site.deleter.erase(site.kit.client(), "files", "imported", "ann", "a leak");
            assertEquals("failed", finding.type());
            assertTrue(finding.detail().contains(outside.toString()) && Files.exists(outside));
        }
    }
}
