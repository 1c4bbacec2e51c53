package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.Lob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.Deleter;
import leasehold.FileColumns;
import leasehold.Finding;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.Store;
import leasehold.TooLateException;
import leasehold.spring.FileKind;
import leasehold.spring.StoredFile;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Bean;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.TestPropertySource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.FileSystemUtils;

/** Entities whose columns hold URLs, with a FileKind that has a folder and a quarantine. */
@SpringBootTest(properties = {"spring.batch.job.enabled=false", "logging.level.root=WARN",
    "spring.jpa.hibernate.ddl-auto=update"})
abstract class FileKindTest {
    static final String CDN = "https://cdn.example/";
    static final String MARKS = ".quarantine/~/.leasehold-owner/";
    static final Path FOLDER = Path.of(System.getenv("STORE"));
    static final Set<String> DELETED = ConcurrentHashMap.newKeySet();

    @Autowired Leasehold client;
    @Autowired TransactionTemplate transactions;
    @Autowired EntityManager entities;
    @Autowired JdbcTemplate jdbc;
    @Autowired FileKind kind;

    @SpringBootApplication
    static class Application {
        @Bean
        FileKind files() {
            return new FileKind("files").store(new Flaky())
                    .key(FileKindTest::keyOf).containing("post.body").containing("post.draft").keep("defaults/*")
                    .after(DELETED::add);
        }
    }

    /** It is down, or slow, for the files whose keys are numbers. */
    record Flaky(Store real) implements Store {
        static final AtomicInteger FAILURES = new AtomicInteger();
        static final ThreadLocal<Integer> IN_A_ROW = ThreadLocal.withInitial(() -> 0);
        static volatile boolean isDown;
        static volatile int delayMs;

        Flaky() {
            this(Store.of(FOLDER));
        }

        @Override
        public void delete(String key) throws Exception {
            real.delete(key);
        }

        @Override
        public boolean exists(String key) throws Exception {
            return real.exists(key);
        }

        @Override
        public void move(String source, String target) throws Exception {
            if (source.matches("\\d+") && (isDown || IN_A_ROW.get() % 8 != 0)) { // fewer would be bad files
                IN_A_ROW.set(IN_A_ROW.get() + 1);
                throw new IOException("failure " + FAILURES.incrementAndGet());
            }
            Thread.sleep(source.matches("\\d+") ? delayMs : 0);
            real.move(source, target);
        }

        @Override
        public void list(String folder, Consumer<Listed> each) throws Exception {
            real.list(folder, each);
        }
    }

    @Embeddable
    static class Page {
        int number;
        @StoredFile String scan;
    }

    @Entity(name = "Post")
    static class Post {
        @Id long id;
        @StoredFile String cover;
        String body;
        @Lob String draft;
        @StoredFile @ElementCollection List<String> images = new ArrayList<>();
        @StoredFile @ElementCollection Set<String> files = new HashSet<>();
        @ElementCollection List<Page> pages = new ArrayList<>();
    }

    static String keyOf(String url) {
        return url.startsWith(CDN) ? url.substring(CDN.length()).split("\\?")[0] : null;
    }

    void persist(long id, String cover, Consumer<Post> more) {
        transactions.executeWithoutResult(status -> {
            var post = new Post();
            post.id = id;
            post.cover = cover;
            more.accept(post);
            entities.persist(post);
        });
    }

    void edit(long id, Consumer<Post> change) {
        transactions.executeWithoutResult(status -> change.accept(entities.find(Post.class, id)));
    }

    @TestPropertySource(properties = "leasehold.workers-enabled=false")
    static class WithoutAnOutbox extends FileKindTest {
        @Test
        void savesAndRemovesAsIfNothingWereMarked() {
            persist(1, CDN + "a", post -> post.images.add(CDN + "b"));
            edit(1, post -> post.cover = CDN + "c");
            edit(1, entities::remove);
            kind.enqueue("a");
            assertEquals(0, jdbc.queryForObject("SELECT count(*) FROM post", Integer.class));
        }
    }

    static class OnServer extends FileKindTest {
        static final String TABLE = System.getenv("OUTBOX_TABLE");

        @BeforeEach
        void clear() throws IOException {
            Stream.of("post_images", "post_files", "post_pages", "post", TABLE)
                    .forEach(table -> jdbc.update("DELETE FROM " + table));
            FileSystemUtils.deleteRecursively(FOLDER);
            Files.createDirectories(FOLDER);
            DELETED.clear();
        }

        /** Stores a file, and returns its URL. */
        static String put(String key) {
            try {
                Files.createDirectories(FOLDER.resolve(key).getParent());
                Files.writeString(FOLDER.resolve(key), key);
                return CDN + key;
            } catch (IOException error) {
                throw new IllegalStateException(error);
            }
        }

        static Set<String> stored() throws Exception {
            Set<String> keys = new TreeSet<>();
            Store.of(FOLDER).list("", one -> keys.add(one.key().replaceAll("~/|/[0-9a-f]{32}$", "")));
            keys.remove(".quarantine/.leasehold-owner");
            return keys;
        }

        int count(String condition) {
            return jdbc.queryForObject("SELECT count(*) FROM " + TABLE + " WHERE " + condition, Integer.class);
        }

        void awaitOnlyPurges() {
            org.awaitility.Awaitility.await().atMost(Duration.ofMinutes(2)).pollInterval(Duration.ofMillis(200))
                    .until(() -> count("payload IS NULL OR serial > 0 OR due_at < '2021-01-01'") == 0);
        }

        void endDelays() {
            jdbc.update("UPDATE " + TABLE + " SET due_at = '2020-01-01'");
            awaitOnlyPurges();
        }

        /** The first stays open until the second has committed. */
        void overlap(Runnable first, Runnable second) {
            transactions.executeWithoutResult(status -> {
                first.run();
                entities.flush();
                CompletableFuture.runAsync(() -> transactions.executeWithoutResult(other -> second.run()))
                        .orTimeout(20, TimeUnit.SECONDS).join();
            });
        }

        @Test
        void followsCollectionsAndUrls() throws Exception {
            persist(1, put("cover"), post -> {
                post.images.addAll(List.of(CDN + "cover?size=small", put("removed"), put("in-text")));
                post.files.addAll(List.of(put("replaced"), "https://other.example/file", put("defaults/a")));
                post.pages.add(new Page());
                post.pages.get(0).scan = put("scan");
            });
            persist(2, put("last"), post -> post.body = "<img src=\"/media/in-text\">");
            edit(1, post -> {
                post.cover = null;
                post.images.removeIf(url -> !url.contains("cover"));
                post.files = new HashSet<>(Set.of(put("new")));
            });
            endDelays();
            assertEquals(Set.of("cover", "in-text", "defaults/a", "scan", "last", "new", ".quarantine/removed",
                    ".quarantine/replaced"), stored());
            edit(2, post -> post.cover = CDN + "removed");
            edit(1, entities::remove);
            endDelays();
            assertEquals(Set.of("replaced"), DELETED);
            endDelays();
            assertEquals(Set.of("in-text", "defaults/a", "removed"), stored());
        }

        @Test
        void keepsTheFileOfARenamedRowAmongReplacedOnes() throws Exception {
            persist(1, put("draft"), post -> post.images.add(put("replaced")));
            edit(1, post -> {
                post.cover = CDN + "최종";
                post.images.set(0, put("new"));
            });
            assertEquals(2, count("due_at > CURRENT_DATE + INTERVAL '5' DAY"));
            endDelays();
            assertEquals(Set.of("draft", "new", ".quarantine/replaced"), stored());
        }

        @Test
        void bringsAFileBackForANewReference() throws Exception {
            persist(1, put("first"), post -> { });
            edit(1, post -> post.cover = null);
            endDelays();
            persist(2, CDN + "first", post -> { });
            awaitOnlyPurges();
            assertEquals(Set.of("first"), stored());
        }

        @Test
        void queuesALibrarysDeletionsWhereverItMakesThem() throws Exception {
            List.of("alone", "rolled back", "after the commit", "defaults/a").forEach(OnServer::put);
            persist(1, put("shared"), post -> { });
            persist(2, put("dropped"), post -> { });
            List.of("alone", "shared", "defaults/a").forEach(kind::enqueue);
            transactions.executeWithoutResult(status -> {
                entities.remove(entities.find(Post.class, 1));
                entities.flush();
                kind.enqueue("rolled back");
                status.setRollbackOnly();
            });
            edit(2, post -> {
                post.cover = null;
                entities.flush();
                kind.enqueue("dropped");
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void afterCommit() {
                        kind.enqueue("after the commit");
                    }
                });
            });
            assertThrows(IllegalArgumentException.class, () -> kind.enqueue("line\nbreak"));
            assertEquals(5, count("due_at > CURRENT_DATE + INTERVAL '5' DAY"));
            endDelays();
            assertEquals(Set.of("shared", "defaults/a", ".quarantine/alone", ".quarantine/rolled back",
                    ".quarantine/dropped", ".quarantine/after the commit"), stored());
        }

        @Test
        void letsTransactionsShareAFile() {
            overlap(() -> persist(1, CDN + "shared", post -> { }), () -> persist(2, CDN + "shared", post -> { }));
            persist(3, CDN + "defaults/a", post -> { });
            persist(4, CDN + "defaults/a", post -> { });
            overlap(() -> edit(3, post -> post.cover = CDN + "line\nbreak"), () -> edit(4, post -> post.cover = null));
            assertEquals(0, count("true"));
        }

        @Test
        void refusesToCommitAFileThatWasDeletedMeanwhile() {
            RuntimeException error = assertThrows(RuntimeException.class, () -> overlap(
                    () -> persist(1, put("late"), post -> { }),
                    () -> jdbc.execute((java.sql.Connection connection) -> {
                        client.outbox("files").table().remember(connection, "files", List.of("late"), "deleted", null);
                        return null;
                    })));
            assertInstanceOf(TooLateException.class, NestedExceptionUtils.getMostSpecificCause(error));
            assertEquals(0, jdbc.queryForObject("SELECT count(*) FROM post", Integer.class));
        }

        @Test
        void reportsAndRestoresWithAPlainDeleter() throws Exception {
            var columns = new FileColumns().holding("post.cover", FileKindTest::keyOf);
            var deleter = new Deleter(columns, Store.of(FOLDER)).quarantine(Duration.ofDays(1));
            assertTrue(assertThrows(LeaseException.class, () -> report(deleter)).getMessage().contains("no file"));
            List.of("orphan\t1", "orphan.png", "a/Lost.png", "in text.png", ".quarantine/wanted", ".quarantine/named")
                    .forEach(OnServer::put);
            assertTrue(assertThrows(LeaseException.class, () -> report(deleter)).getMessage().contains("has 0 of"));
            persist(1, put("used"), post -> post.body = "<img src=\"/in%20text.png\">");
            persist(2, CDN + "lost.png", post -> { });
            persist(3, CDN + "wanted", post -> { });
            assertEquals(List.of("restored", "failed", "restored"),
                    deleter.restore(client, "files", List.of("named", "unknown")).stream().map(Finding::type).toList());
            put(".quarantine/stray");
            assertEquals(Set.of("orphan orphan\\u00091", "orphan orphan.png", "orphan in text.png", "orphan named",
                    "orphan a/Lost.png", "missing lost.png", "quarantined stray", "column post.body",
                    "skipped orphan\\u00091", "skipped in text.png", "skipped a/Lost.png"), report(deleter));
            assertEquals(Set.of("orphan\t1", "a/Lost.png", "in text.png", "used", "wanted", "named",
                    ".quarantine/orphan.png", ".quarantine/stray"), stored());
            Set<String> declared = report(new Deleter(columns.containing("post.body"), Store.of(FOLDER)));
            assertEquals(List.of(), declared.stream().filter(line -> line.matches(".*(in text|body).*")).toList());
        }

        @Test
        void keepsWhatALobOrAnotherSpellingNames() throws Exception {
            List.of("in draft é.png", "my photo.png", "docs/moved.png", "backup/a.sql").forEach(OnServer::put);
            persist(1, put("used"), post -> post.draft = "<img src=\"/in%20draft%20&eacute;.png\">");
            persist(2, CDN + "my%20photo.png", post -> { });
            persist(3, "https://old.example/docs/moved.png", post -> { });
            var columns = new FileColumns().holding("post.cover", FileKindTest::keyOf).containing("post.draft");
            List<String> found = new ArrayList<>();
            new Deleter(columns, Store.of(FOLDER)).report(client, "files", "", Duration.ZERO,
                    one -> found.add(one.type() + " " + one.subject()), progress -> { }, count -> count != 1);
            found.removeIf(line -> line.startsWith("total"));
            assertEquals(Set.of("missing my%20photo.png", "mentioned my photo.png", "mentioned docs/moved.png",
                    "orphan backup/a.sql", "folder backup/", "skipped backup/a.sql"), Set.copyOf(found));
            assertEquals(0, count("true"));
            List.of("in draft é.png", "my photo.png", "docs/moved.png").forEach(kind::enqueue);
            endDelays();
            assertTrue(stored().containsAll(List.of("in draft é.png", "my photo.png")));
            assertTrue(report(new Deleter(columns, Store.of(FOLDER))).contains("mentioned docs/moved.png"));
            assertEquals(List.of("3", "docs/moved.png"), keptBy(new FileColumns().containing("post.id")
                    .holding("post.cover", FileColumns.urlKey(CDN)), "3", "4", "docs/moved.png", "backup/a.sql"));
            if (!TABLE.contains(".")) {
                jdbc.execute("CREATE TABLE old_post AS SELECT UNHEX('b0a1202f612e706e67') AS body");
                var inEucKr = new FileColumns().containing("old_post.body");
                assertEquals(List.of("a.png"), keptBy(inEucKr, "a.png", "b.png"));
                assertThrows(LeaseException.class, () -> keptBy(inEucKr, "é.png"));
            }
        }

        List<String> keptBy(FileColumns columns, String... keys) {
            return jdbc.execute((java.sql.Connection connection) ->
                    columns.find(connection, List.of(keys)).stream().map(one -> one.getKey()).sorted().toList());
        }

        @Test
        void testsItsStoreAndErases() throws Exception {
            var deleter = new Deleter(new FileColumns().holding("post.cover", FileColumns.urlKey(CDN)),
                    Store.of(FOLDER)).quarantine(Duration.ofDays(1)).after(DELETED::add);
            persist(1, CDN + "leak", post -> { });
            assertTrue(deleter.testStore(client, "files").orElseThrow().endsWith("[wrong_store]"));
            List.of("leak", ".quarantine/leak", ".quarantine/~/leak/" + "0".repeat(32)).forEach(OnServer::put);
            assertTrue(deleter.testStore(client, "files").isEmpty());
            assertEquals("failed", deleter.erase(client, "files", "Leak", "ann", "a test").type());
            var broken = deleter.after(key -> Integer.parseInt(key));
            assertEquals("failed", broken.erase(client, "files", "leak", "ann", "a test").type());
            assertEquals("erased", deleter.erase(client, "files", "leak", "ann", "a test").type());
            assertEquals(List.of(Set.of(), Set.of("leak")), List.of(stored(), DELETED));
            String fates = TABLE.contains(".") ? "lease_outbox.fate" : "leasehold_fate";
            assertEquals("erased by ann: a test",
                    jdbc.queryForObject("SELECT reason FROM " + fates + " WHERE name = '~erased/leak'", String.class));
        }

        @Test
        void purgesNoFileThatAnUndeclaredColumnNames() throws Exception {
            jdbc.execute("CREATE TABLE remark AS SELECT CONCAT('<img src=\"/shown.png\">') AS body");
            try {
                List.of("shown.png", "unused.png").forEach(OnServer::put);
                List.of("shown.png", "unused.png").forEach(kind::enqueue);
                endDelays();
                endDelays();
                assertEquals(Set.of(".quarantine/shown.png"), stored());
                assertEquals(1, count("true"));
            } finally {
                jdbc.execute("DROP TABLE remark");
            }
        }

        @Test
        void changesNoStoreOfAnotherDatabase() throws Exception {
            var deleter = new Deleter(new FileColumns().holding("post.cover", FileColumns.urlKey(CDN)),
                    Store.of(FOLDER));
            persist(1, put("used"), post -> { });
            put(MARKS + "1".repeat(32));
            assertTrue(deleter.testStore(client, "files").orElseThrow().contains("belongs to another"));
            assertThrows(LeaseException.class, () -> deleter.erase(client, "files", "used", "ann", "a test"));
            deleter.claimStore(client, "files", false);
            assertTrue(deleter.testStore(client, "files").isEmpty());
            assertEquals(List.of(System.getenv("MARK")), List.of(FOLDER.resolve(MARKS).toFile().list()));
        }

        @Test
        void waitsOutAnOutageAndRestoresAheadOfTheBacklog() throws Exception {
            persist(1, put("wanted"), post -> { });
            edit(1, post -> post.cover = null);
            endDelays();
            List<String> keys = IntStream.range(0, 3000).mapToObj(String::valueOf).toList();
            keys.forEach(OnServer::put);
            Flaky.isDown = true;
            transactions.executeWithoutResult(status -> client.outbox("files").enqueueAll(keys, null, Duration.ZERO));
            var soon = org.awaitility.Awaitility.await().atMost(Duration.ofMinutes(2));
            soon.until(() -> Flaky.FAILURES.get() >= 80);
            Flaky.delayMs = 50;
            Flaky.isDown = false;
            edit(1, post -> post.cover = CDN + "wanted");
            soon.until(() -> Files.exists(FOLDER.resolve("wanted")));
            assertTrue(keys.stream().filter(key -> Files.exists(FOLDER.resolve(key))).count() > 1000);
            Flaky.delayMs = 0;
            awaitOnlyPurges();
        }

        /** It queues the orphans, and waits until the worker has moved them. */
        Set<String> report(Deleter deleter) throws Exception {
            List<Finding> found = new ArrayList<>();
            deleter.report(client, "files", "", Duration.ZERO, found::add, progress -> { });
            awaitOnlyPurges();
            return found.stream().filter(one -> !one.type().matches("total|folder"))
                    .map(one -> one.toString().split("\t"))
                    .map(cells -> cells[0] + " " + cells[1].replaceFirst(".*\\.(?=post\\.)", ""))
                    .collect(Collectors.toSet());
        }
    }
}
