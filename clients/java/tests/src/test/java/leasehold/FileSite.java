package leasehold;

import static leasehold.Payroll.execute;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import leasehold.internal.files.DeleterContext;
import leasehold.internal.files.Usage;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.OutboxTable;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** An application with a real folder, an H2 database and the test kit, for the tests of a Deleter. */
final class FileSite implements AutoCloseable {
    static final Duration DAY = Duration.ofDays(1);
    static final FileColumns COLUMNS =
            new FileColumns().holding("document.file").containing("document.body").keep("logo*");

    final Path root;
    final Store store;
    final Leasehold client;
    Deleter deleter;
    private final Connection connection;
    private final TestLeasehold kit;

    FileSite(Path folders) throws Exception {
        root = Files.createDirectory(Files.createTempDirectory(folders, "site").resolve("store"));
        store = Store.of(root);
        deleter = new Deleter(COLUMNS, store).quarantine(DAY);
        var database = new DriverManagerDataSource("jdbc:h2:mem:" + UUID.randomUUID());
        connection = database.getConnection();
        kit = new TestLeasehold(Leasehold.builder().database(database));
        client = kit.client();
        Dialect.query(connection, "CREATE TABLE document (file varchar(999), body varchar(999))");
        connection.setAutoCommit(false);
    }

    /** Adds the file and the links of paths.txt. */
    FileSite withLinks() throws Exception {
        store.putProbe("docs/a");
        Files.createDirectory(root.resolveSibling("volume"));
        for (List<String> link : RuleTables.rows("paths", 2)) {
            Files.createSymbolicLink(root.resolve(link.get(0)), Path.of(link.get(1).replace("ROOT", "" + root)));
        }
        return this;
    }

    /** Each file is written as in reports.txt. */
    void put(String files) throws Exception {
        for (String file : RuleTables.words(files)) {
            String key = file.replaceFirst("^[+]", "").replaceFirst("^[~^]", ".quarantine/");
            store.putProbe(key);
            if (!file.startsWith("+")) {
                Files.setLastModifiedTime(root.resolve(key), FileTime.fromMillis(0));
            }
            if (file.startsWith("^")) {
                deleter.restore(client, "files", List.of(file.substring(1)));
            }
        }
    }

    /** Adds another file, or after = a hard link to the first. */
    void putBeside(String file, String other) throws Exception {
        if (other.startsWith("=")) {
            Files.createLink(root.resolve(other.substring(1)), root.resolve(file));
        } else {
            put(other);
        }
    }

    List<String> files() throws Exception {
        Set<String> files = new TreeSet<>();
        store.list("", object -> files.add(object.key().replace(".quarantine/", "~")));
        return List.copyOf(files);
    }

    void use(String name) throws SQLException {
        String column = name.startsWith("<") ? "body" : "file";
        execute("INSERT INTO document (" + column + ") VALUES (?)", name);
    }

    void execute(String sql, Object... values) throws SQLException {
        Dialect.query(connection, sql, values);
        connection.commit();
    }

    /** Returns what a worker without a quarantine works with. */
    DeleterContext context(FileColumns columns, Store files) {
        var options = new DeleterOptions(columns, files::delete, files);
        options.quarantine = null;
        return new DeleterEngine(options).context(client, "files");
    }

    /** Returns the keys that the columns name. */
    Set<String> findUsed(FileColumns columns, List<String> keys) throws Exception {
        return Usage.findUsed(columns, connection, keys).keySet();
    }

    void useAll(String names) throws SQLException {
        for (String name : RuleTables.words(names)) {
            use(name);
        }
    }

    void rename(String oldName, String newName) {
        outbox().addSuccessors(connection, "files", List.of(new OutboxTable.Successor(oldName, newName)));
    }

    void enqueue(String keys) throws SQLException {
        client.outbox("files").enqueueAll(connection, RuleTables.words(keys), null, Duration.ZERO);
    }

    List<String> queued() {
        List<String> keys = new ArrayList<>();
        outbox().keys(connection, "files", keys::add);
        return keys;
    }

    /** Returns the state of the key's item afterwards. */
    String work(String key) {
        return kit.handleBatch(kit.item("files", key, kit.payload("files", key)), deleter);
    }

    void drop(String... keys) throws SQLException {
        for (String key : keys) {
            enqueue(key);
            assertEquals("finished", work(key));
        }
    }

    Map<String, String> report() throws Exception {
        Map<String, String> lines = new HashMap<>();
        deleter.report(client, "files", null, Duration.ZERO,
                line -> lines.put(line.subject(), line.type() + ": " + line.detail()), progress -> { });
        return lines;
    }

    MemoryOutbox outbox() {
        return (MemoryOutbox) client.backend.outboxTable();
    }

    @Override
    public void close() throws SQLException {
        kit.close();
        connection.close();
    }
}
