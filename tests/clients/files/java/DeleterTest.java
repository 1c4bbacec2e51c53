package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.MeterRegistry;
import jakarta.persistence.CascadeType;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.Table;
import java.io.Serializable;
import java.sql.Connection;
import java.sql.SQLException;
import java.text.Normalizer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.Deleter;
import leasehold.Leasehold;
import leasehold.TestLeasehold;
import leasehold.TooLateException;
import leasehold.spring.FileKind;
import leasehold.spring.InProcessLeasehold;
import leasehold.spring.ItemHandler;
import leasehold.spring.StoredFile;
import org.hibernate.annotations.SQLRestriction;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.transaction.support.TransactionTemplate;

/** Entities with files, behind a real forwarder and in the kit, and a Deleter's race with a new reference. */
@SpringBootTest(properties = {"spring.batch.job.enabled=false", "logging.level.root=WARN",
    "spring.jpa.hibernate.ddl-auto=update"})
abstract class DeleterTest {
    static final String KOREAN = Normalizer.normalize("계약서 ?'😀.pdf", Normalizer.Form.NFD);
    static final Set<String> DELETED = ConcurrentHashMap.newKeySet();
    static volatile CompletableFuture<Void> store = CompletableFuture.completedFuture(null);

    @Autowired Leasehold client;
    @Autowired TransactionTemplate transactions;
    @Autowired EntityManager entities;
    @Autowired JdbcTemplate jdbc;
    @Autowired MeterRegistry meters;

    @SpringBootApplication
    static class Application {
        @Bean
        FileKind files() {
            return new FileKind("files").withoutQuarantine();
        }

        @ItemHandler(kind = "files")
        void delete(String key) throws Exception {
            DELETED.add(key);
            store.get(60, TimeUnit.SECONDS);
        }
    }

    @Entity(name = "Folder")
    static class Folder {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        @OneToMany(mappedBy = "folder", cascade = CascadeType.ALL, orphanRemoval = true)
        List<Paper> papers = new ArrayList<>();
    }

    @Embeddable
    static class Image {
        int width;
        @StoredFile String thumbnail;
    }

    @Entity(name = "Paper")
    @Inheritance(strategy = InheritanceType.JOINED)
    static class Paper {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        @ManyToOne Folder folder;
        @StoredFile String file;
        @Embedded Image image;
    }

    @Entity(name = "Signed")
    static class Signed extends Paper {
        @StoredFile String signature;
    }

    @Entity(name = "Hidden")
    @Table(name = "hidden_paper")
    @SQLRestriction("1 = 0")
    static class Hidden {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        @StoredFile String objectKey;
    }

    record Code(String country, int number) implements Serializable {}

    /** Mappings that the search for marked attributes must get past. */
    @Entity(name = "Register")
    @IdClass(Code.class)
    static class Register {
        @Id String country;
        @Id int number;
        @ElementCollection Set<String> tags;
        @OneToMany @OrderColumn @JoinColumn(name = "country", nullable = false)
        @JoinColumn(name = "number", nullable = false)
        List<Line> lines;
    }

    @Entity(name = "Line")
    @Table(name = "register_line")
    static class Line {
        @Id long id;
    }

    @Entity(name = "Media")
    @Inheritance(strategy = InheritanceType.TABLE_PER_CLASS)
    abstract static class Media {
        @Id long id;
        @StoredFile String source;
    }

    @Entity(name = "Song")
    static class Song extends Media {}

    @Entity(name = "Film")
    static class Film extends Media {}

    /** Ends all delays. */
    abstract void send();

    /** Returns when the worker has dealt with these keys, and no other is queued. */
    abstract void await(String... keys);

    static void eventually(BooleanSupplier condition) {
        org.awaitility.Awaitility.await().atMost(Duration.ofMinutes(2)).pollInterval(Duration.ofMillis(200))
                .until(condition::getAsBoolean);
    }

    void inTransaction(Runnable work) {
        transactions.executeWithoutResult(status -> work.run());
    }

    <T extends Paper> T save(T paper, String file) {
        paper.file = file;
        inTransaction(() -> entities.persist(paper));
        return paper;
    }

    void remove(Paper paper) {
        inTransaction(() -> entities.remove(entities.find(Paper.class, paper.id)));
    }

    void assertDeleted(Set<String> deleted, String... kept) {
        send();
        await(Stream.concat(deleted.stream(), Stream.of(kept)).toArray(String[]::new));
        assertEquals(deleted, DELETED);
    }

    @BeforeEach
    void forgetDeletions() {
        DELETED.clear();
    }

    @Test
    void deletesReplacedClearedAndCascadedFiles() {
        var signed = new Signed();
        signed.signature = "signature";
        signed.image = new Image();
        signed.image.thumbnail = "thumbnail";
        signed.folder = new Folder();
        inTransaction(() -> entities.persist(signed.folder));
        save(signed, KOREAN);
        Paper replaced = save(new Paper(), "replaced");
        Paper cleared = save(new Paper(), "cleared");
        Paper back = save(new Paper(), "rolled back");
        replaced.file = "new";
        inTransaction(() -> {
            entities.merge(replaced);
            entities.find(Paper.class, cleared.id).file = "";
            entities.createQuery("select count(p) from Paper p").getSingleResult();
            entities.remove(entities.find(Folder.class, signed.folder.id));
        });
        transactions.executeWithoutResult(status -> {
            entities.remove(entities.find(Paper.class, back.id));
            entities.flush();
            status.setRollbackOnly();
        });
        assertDeleted(Set.of(KOREAN, "signature", "thumbnail", "replaced", "cleared"));
    }

    @Test
    void keepsAndCountsSharedFiles() {
        double before = meters.counter("leasehold.deletions", "kind", "files", "outcome", "kept").count();
        var hidden = new Hidden();
        hidden.objectKey = "hidden";
        inTransaction(() -> entities.persist(hidden));
        save(new Signed(), "shared");
        List.of("shared", "hidden", "alone", "revived").forEach(key -> remove(save(new Paper(), key)));
        save(new Paper(), "revived");
        assertDeleted(Set.of("alone"), "shared", "hidden");
        assertEquals(before + 2, meters.counter("leasehold.deletions", "kind", "files", "outcome", "kept").count());
    }

    @Test
    void checksEachTableOfAHierarchy() {
        List<Media> all = List.of(new Song(), new Film(), new Song(), new Film(), new Film());
        for (int i = 0; i < all.size(); i++) {
            all.get(i).id = i;
            all.get(i).source = List.of("in a song", "in a film", "in a film", "in a song", "in none").get(i);
        }
        inTransaction(() -> all.forEach(entities::persist));
        inTransaction(() -> all.subList(2, 5).forEach(one -> entities.remove(entities.find(Media.class, one.id))));
        assertDeleted(Set.of("in none"), "in a song", "in a film");
    }

    @Test
    void refusesAKeyWhoseDeletionHasBegun() {
        store = new CompletableFuture<>();
        remove(save(new Paper(), "begun"));
        send();
        eventually(() -> DELETED.contains("begun"));
        RuntimeException error = assertThrows(RuntimeException.class, () -> save(new Paper(), "begun"));
        assertInstanceOf(TooLateException.class, NestedExceptionUtils.getMostSpecificCause(error));
        store.complete(null);
        await("begun");
    }

    static class OnServer extends DeleterTest {
        static final String TABLE = System.getenv("OUTBOX_TABLE");

        @Autowired DataSource source;

        @Override
        void send() {
            jdbc.update("UPDATE " + TABLE + " SET due_at = '2020-01-01' WHERE serial IS NULL");
        }

        @Override
        void await(String... keys) {
            eventually(() -> count("true") == 0);
        }

        int count(String condition) {
            return jdbc.queryForObject("SELECT count(*) FROM " + TABLE + " WHERE " + condition, Integer.class);
        }

        void enqueueAndSend(String key) {
            inTransaction(() -> client.outbox("race").enqueue(key, null, Duration.ZERO));
            eventually(() -> count("serial IS NOT NULL") == 1);
        }

        @BeforeEach
        void giveAColumnAnOldCharacterSet() {
            if (TABLE.equals("leasehold_outbox")) {
                jdbc.execute("ALTER TABLE hidden_paper MODIFY object_key varchar(255) CHARSET latin1");
            }
        }

        void awaitALockWait() {
            eventually(() -> !jdbc.queryForList(System.getenv("LOCK_WAITS")).isEmpty());
        }

        List<String> inUse(Connection connection, List<String> keys) {
            return jdbc.queryForList("SELECT file FROM paper WHERE file = ?", String.class, keys.get(0));
        }

        @Test
        void keepsAFileWhoseReferenceCameFirst() throws SQLException {
            enqueueAndSend("first");
            try (Connection editor = source.getConnection()) {
                editor.setAutoCommit(false);
                assertTrue(client.outbox("race").reference(editor, "first"));
                editor.createStatement().execute("INSERT INTO paper (file) VALUES ('first')");
                var deleter = new Deleter(this::inUse, DELETED::add).withoutQuarantine();
                try (var worker = client.worker("race").startBatches(deleter)) {
                    awaitALockWait();
                    editor.commit();
                    await();
                    assertEquals(Set.of("finished"), worker.outcomes().keySet());
                }
            }
            assertEquals(Set.of(), DELETED);
        }

        @Test
        void refusesAReferenceThatCameSecond() throws Exception {
            var hasChecked = new CompletableFuture<Void>();
            var mayCommit = new CompletableFuture<List<String>>();
            var mayDelete = new CompletableFuture<Void>();
            var deleter = new Deleter((connection, keys) -> {
                hasChecked.complete(null);
                return mayCommit.get(60, TimeUnit.SECONDS);
            }, key -> mayDelete.get(60, TimeUnit.SECONDS)).withoutQuarantine();
            enqueueAndSend("second");
            try (var worker = client.worker("race").startBatches(deleter)) {
                hasChecked.get(60, TimeUnit.SECONDS);
                var editor = CompletableFuture.runAsync(
                        () -> inTransaction(() -> client.outbox("race").reference("second")));
                awaitALockWait();
                mayCommit.complete(List.of());
                Throwable error = NestedExceptionUtils.getMostSpecificCause(
                        assertThrows(ExecutionException.class, editor::get));
                assertTrue(error instanceof TooLateException
                        || error instanceof SQLException sql && "40001".equals(sql.getSQLState()), error::toString);
                mayDelete.complete(null);
                await();
            }
            inTransaction(() -> assertFalse(client.outbox("race").reference("second")));
        }

        @Test
        void locksABundlesKeysBeforeItRecordsTheirFates() throws SQLException {
            inTransaction(() -> client.outbox("race").enqueueAll(List.of("a", "b"), null, Duration.ZERO));
            eventually(() -> count("serial IS NOT NULL") == 2);
            try (Connection editor = source.getConnection()) {
                // A snapshot would conflict with the forwarder, which writes the rows whenever it asks about them.
                editor.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
                editor.setAutoCommit(false);
                var deleter = new Deleter((connection, keys) -> keys.stream().filter("a"::equals).toList(),
                        key -> client.outbox("race").reference(editor, "a")).withoutQuarantine();
                try (var worker = client.worker("race").startBatches(deleter)) {
                    awaitALockWait();
                    assertThrows(TooLateException.class, () -> client.outbox("race").reference(editor, "b"));
                    editor.rollback();
                    await();
                    assertEquals(Set.of("finished"), worker.outcomes().keySet());
                }
            }
        }

        @Test
        void enqueuesThousandsInItsTransaction() {
            List<String> keys = IntStream.range(0, 24000).mapToObj(number -> KOREAN + number / 2).toList();
            transactions.executeWithoutResult(status -> {
                client.outbox("bulk").enqueueAll(keys, null, Duration.ofDays(1));
                assertEquals(12000, count("kind = 'bulk'"));
                status.setRollbackOnly();
            });
            assertEquals(0, count("kind = 'bulk'"));
        }
    }

    @InProcessLeasehold
    static class InKit extends DeleterTest {
        @Autowired TestLeasehold kit;

        @Override
        void send() {
            kit.forward("files");
        }

        @Override
        void await(String... keys) {
            List.of(keys).forEach(key -> assertEquals("finished", kit.await("files", key)));
        }

        @Test
        void refusesAtStartupWhatItCouldNotCheck() {
            for (Class<?> entity : List.of(other.Misplaced.Converted.class, other.Misplaced.InId.class)) {
                new ApplicationContextRunner().withUserConfiguration(other.Misplaced.class)
                        .withBean(PersistenceManagedTypes.class, () -> PersistenceManagedTypes.of(entity.getName()))
                        .withPropertyValues("spring.batch.job.enabled=false")
                        .run(context -> assertTrue(context.getStartupFailure().getMessage().contains("@StoredFile")));
            }
        }

        @Test
        void neverDeletesAKeyThatTheOutboxHasNotSent() {
            client.pool("files").request("stranger");
            assertEquals("dead", kit.await("files", "stranger"));
            assertEquals(Set.of(), DELETED);
        }

        @Test
        void keepsAKeyOnAnyAnswerAndGivesUpOnAPermanentError() {
            inTransaction(() -> client.outbox("own").enqueueAll(List.of("used", "locked"), null, Duration.ZERO));
            var deleter = new Deleter((connection, keys) -> keys.contains("used") ? List.of(7) : List.of(), key -> {
                throw new SecurityException(key);
            }).withoutQuarantine().permanent(SecurityException.class::isInstance);
            assertEquals("finished", kit.handleBatch(kit.item("own", "used", null), deleter));
            assertTrue(kit.result("own", "used").get("kept").asBoolean());
            assertEquals("dead", kit.handleBatch(kit.item("own", "locked", null), deleter));
        }
    }
}
