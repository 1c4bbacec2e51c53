package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.Deleter;
import leasehold.FileColumns;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.Store;
import leasehold.TestLeasehold;
import leasehold.spring.FileKind;
import leasehold.spring.InProcessLeasehold;
import leasehold.spring.ItemHandler;
import leasehold.spring.StoredFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.test.context.TestPropertySource;
import org.springframework.transaction.support.TransactionTemplate;

/** A login that meets its table in other schemas, which folders.py creates. The database has no outbox. */
@SpringBootTest(properties = {"spring.batch.job.enabled=false", "logging.level.root=WARN"})
@ExtendWith(OutputCaptureExtension.class)
abstract class TenantsTest {
    static final Set<String> DELETED = ConcurrentHashMap.newKeySet();
    static final String SUFFIX = System.getenv("SUFFIX");
    static final String SECRET = "secret_" + SUFFIX + ".*";
    static final Path FOLDER = Path.of(System.getenv("STORE"));

    @Autowired Leasehold client;
    @Autowired TransactionTemplate transactions;

    @SpringBootApplication
    static class Application {
        @Bean
        @ConditionalOnProperty(name = "bare", havingValue = "false", matchIfMissing = true)
        FileKind files(@Value("${ignored:none.*}") String ignored) {
            return new FileKind("files").withoutQuarantine().ignore(ignored);
        }

        @ItemHandler(kind = "files")
        void delete(String key) {
            DELETED.add(key);
        }
    }

    @Entity(name = "Document")
    static class Document {
        @Id long id;
        @StoredFile String file;
    }

    void send(TestLeasehold kit, String key) {
        transactions.executeWithoutResult(status -> client.outbox("files").enqueue(key, null, Duration.ZERO));
        kit.forward("files");
    }

    void assertStopped(TestLeasehold kit, CapturedOutput log, String cause) {
        send(kit, "unused.png");
        org.awaitility.Awaitility.await().atMost(Duration.ofMinutes(1))
                .until(() -> log.getAll().matches("(?s).*no file is deleted, because " + cause + ".*")
                        || !DELETED.isEmpty());
        assertEquals(Set.of(), DELETED);
    }

    @InProcessLeasehold
    @TestPropertySource(properties = "ignored=secret_${SUFFIX}.*")
    static class IgnoringTheSecret extends TenantsTest {
        @Autowired TestLeasehold kit;

        @Test
        void keepsWhatAnyTenantNames() {
            for (String key : List.of("own.png", "tenant.png", "backup.png", "unused.png")) {
                send(kit, key);
                assertEquals("finished", kit.await("files", key));
            }
            assertEquals(Set.of("unused.png"), DELETED);
        }

        @Test
        void namesABackupAndCanIgnoreIt() throws Exception {
            var columns = new FileColumns().holding("document.file").ignore(SECRET);
            assertEquals(List.of("elsewhere backup.document.file", "elsewhere tenant.document.file"),
                    report(columns, null));
            assertEquals(List.of("orphan backup.png", "elsewhere tenant.document.file"),
                    report(columns.ignore("backup_" + SUFFIX + ".*"), null));
            assertTrue(assertThrows(LeaseException.class, () -> report(columns.ignore("t*"), null)).getMessage()
                    .contains("may be a tenant's"));
        }

        @Test
        void keepsAKeyThatIsNoPartOfItsValue() throws Exception {
            var columns = new FileColumns().holding("document.file", name -> "images/" + name).ignore(SECRET);
            var deleter = new Deleter(columns, key -> { }).withoutQuarantine();
            transactions.executeWithoutResult(
                    any -> client.outbox("own").enqueue("images/own.png", null, Duration.ZERO));
            assertEquals("finished", kit.handleBatch(kit.item("own", "images/own.png", null), deleter));
            assertTrue(kit.result("own", "images/own.png").get("kept").asBoolean());
        }

        List<String> report(FileColumns columns, String queue) throws Exception {
            for (String name : List.of("own.png", "tenant.png", "backup.png")) {
                Files.writeString(FOLDER.resolve(name), name);
            }
            List<String> found = new ArrayList<>();
            new Deleter(columns, Store.of(FOLDER)).report(client, "reported", queue, Duration.ZERO,
                    one -> found.add(one.type() + " " + one.subject().replaceAll("_\\w+", "")), progress -> { });
            return found.stream().filter(line -> !line.matches("(total|folder).*")).toList();
        }
    }

    @InProcessLeasehold
    static class WithAnUnreadableSchema extends TenantsTest {
        @Test
        void deletesNothing(@Autowired TestLeasehold kit, CapturedOutput log) {
            assertStopped(kit, log, "secret");
        }
    }

    @InProcessLeasehold
    static class WithHiddenRows extends TenantsTest {
        @Test
        void deletesNothing(@Autowired TestLeasehold kit, CapturedOutput log) {
            assertStopped(kit, log, "public.document.file cannot be checked: row-level security");
        }
    }

    @TestPropertySource(properties = "leasehold.workers-enabled=false")
    static class WithoutAnOutbox extends TenantsTest {
        @Test
        void savesAndLogsAnError(@Autowired EntityManager entities, CapturedOutput log) {
            transactions.executeWithoutResult(status -> entities.find(Document.class, 1).file = "new.png");
            assertTrue(log.getAll().lines().anyMatch(line -> line.contains("ERROR") && line.contains("no outbox")));
        }

        @Test
        void aHandlerDoesNotStartUnlessItsKindGoesWithoutAQuarantine() {
            Exception refusal = assertThrows(Exception.class,
                    () -> SpringApplication.run(Application.class, "--bare=true", "--spring.batch.job.enabled=false",
                            "--spring.main.web-application-type=none", "--leasehold.brokers=127.0.0.1:1"));
            assertTrue(refusal.getCause().getMessage().endsWith("new FileKind(\"files\").withoutQuarantine()"));
        }
    }
}
