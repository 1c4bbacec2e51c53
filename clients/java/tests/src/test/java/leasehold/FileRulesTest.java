package leasehold;

import static leasehold.RuleTables.each;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.internal.files.Catalog;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.files.Mentions;
import leasehold.internal.files.NameFilter;
import leasehold.internal.files.OutageDetector;
import leasehold.internal.files.Quarantine;
import leasehold.internal.files.Scope;
import leasehold.internal.files.StoreCheck;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** The Deleter follows every row of the rule tables for files, on a real folder. */
class FileRulesTest {
    private static final String KEY = "docs/a";
    private static final List<String> PLACES = List.of("live", "copy", "old");
    private static final DataSource DATABASE = new DriverManagerDataSource("jdbc:h2:mem:files");

    @TestFactory
    Stream<DynamicTest> deletions(@TempDir Path folders) {
        return each("deletions", 8, row -> {
            Path folder = Files.createTempDirectory(folders, "store");
            for (String place : PLACES) {
                if (row.get(3).replace("both", "live copy").contains(place)) {
                    Files.createDirectories(pathOf(folder, place).getParent());
                    Files.writeString(pathOf(folder, place), place);
                }
            }
            assertEquals(row.subList(4, 8), delete(row.get(0), row.get(1), row.get(2).equals("used"), folder));
        });
    }

    @Test
    void theQuarantineHasANewPlaceEachTimeAndLeavesNoFolder(@TempDir Path folder) throws Exception {
        var steps = new Quarantine(Store.of(folder));
        Set<Path> places = new HashSet<>();
        Store.of(folder).putProbe(KEY);
        for (int round = 0; round < 2; round++) {
            steps.remove(KEY, false);
            places.addAll(filesIn(folder));
            steps.keep(KEY, null, false);
        }
        assertTrue(places.size() == 2 && !Files.exists(pathOf(folder, "copy").getParent()));
    }

    private record Flawed(Store real, String flaw) implements Store {
        private void refuse(String name, Exception error) throws Exception {
            if (flaw.equals(name)) {
                throw error;
            }
        }

        @Override
        public void delete(String key) throws Exception {
            real.delete(key);
        }

        @Override
        public boolean exists(String key) throws Exception {
            refuse("silent", new IOException());
            return real.exists(key);
        }

        @Override
        public void putProbe(String key) throws Exception {
            refuse("no-put", new UnsupportedOperationException());
            refuse("denied", new IOException());
            real.putProbe(key);
        }

        @Override
        public void list(String folder, Consumer<Listed> each) throws Exception {
            refuse("no-list", new UnsupportedOperationException());
            real.list(folder, each);
        }

        @Override
        public void move(String source, String target) throws Exception {
            refuse(target.startsWith(".quarantine/~/") ? "flat" : "", new NoSuchFileException(target));
            refuse(source.startsWith(".quarantine/") ? "no-back" : "no-move", new IOException());
            real.move(source, target);
            if (flaw.equals("copies")) {
                real.putProbe(source);
            }
        }
    }

    @TestFactory
    Stream<DynamicTest> stores(@TempDir Path folders) {
        return each("stores", 6, row -> {
            Path folder = Files.createTempDirectory(folders, "store").resolve(row.get(1).equals("gone") ? "gone" : "");
            if (!List.of("gone", "none").contains(row.get(1))) {
                Store.of(folder).putProbe(row.get(1).replace("copy", ".quarantine/due"));
            }
            List<Path> before = filesIn(folder);
            Store store = row.get(4).equals("-") ? Store.of(folder) : new Flawed(Store.of(folder), row.get(4));
            var check = new StoreCheck(new Quarantine(store), row.get(0).equals("on"));
            String fault = check.fault(List.of("due"), new StoreCheck.Evidence() {
                @Override
                public List<String> sample() {
                    return row.get(2).equals("-") ? List.of() : words(row.get(2));
                }

                @Override
                public boolean haveBegun(List<String> keys) {
                    return row.get(3).equals("begun");
                }
            });
            assertEquals(row.get(5), fault == null ? "-" : fault.replaceAll(".*\\[(\\w+)]$", "$1"));
            assertEquals(before, filesIn(folder));
        });
    }

    @Test
    void aStoreWithoutAListingHasItsFileWhereItFindsIt(@TempDir Path folder) throws Exception {
        Store.of(folder).putProbe(KEY);
        new Quarantine(new Flawed(Store.of(folder), "no-list")).remove(KEY, false);
        assertEquals(List.of(pathOf(folder, "old")), filesIn(folder));
    }

    @TestFactory
    Stream<DynamicTest> outages() {
        return each("outages", 2, row -> {
            var outage = new OutageDetector();
            Duration last = null;
            for (String event : words(row.get(0))) {
                long now = 1000 * Long.parseLong(event.split("@")[1]);
                if (event.startsWith("ok")) {
                    outage.noteSuccess(now);
                } else {
                    last = outage.delayFor(event.split("@")[0], now);
                }
            }
            assertEquals(row.get(1), last == null ? "-" : "" + last.toSeconds());
        });
    }

    @TestFactory
    Stream<DynamicTest> urls() {
        return each("urls", 3, row -> {
            String[] bases = row.get(0).split(" ");
            if (row.get(2).equals("refused")) {
                assertThrows(IllegalArgumentException.class, () -> FileColumns.urlKey(bases[0], bases));
            } else {
                assertEquals(row.get(2), Objects.toString(FileColumns.urlKey(bases[0], bases).apply(row.get(1)), "-"));
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> mentions() {
        return each("mentions", 3, row -> {
            String name = row.get(0);
            boolean isNamed = row.get(2).equals("yes");
            assertEquals(isNamed ? List.of(name) : List.of(),
                    List.copyOf(new Mentions(List.of(name, "other.pdf")).find(row.get(1))));
            assertEquals(isNamed, passesSieve(name, row.get(1)));
            assertTrue(!isNamed || row.get(1).matches(Stream.of(Mentions.likePattern(name).split("%", -1))
                    .map(Pattern::quote).collect(Collectors.joining(".*"))));
        });
    }

    @TestFactory
    Stream<DynamicTest> bytes() {
        return each("bytes", 3, row -> {
            String text = Mentions.textIn(HexFormat.of().parseHex(row.get(0)), row.get(1).matches("\\p{ASCII}*"));
            assertEquals(row.get(2),
                    text == null ? "refused" : new Mentions(List.of(row.get(1))).find(text).isEmpty() ? "no" : "yes");
        });
    }

    @TestFactory
    Stream<DynamicTest> places() {
        return each("places", 2, row -> {
            String said = select(row.get(0));
            Matcher cause = Pattern.compile(
                    "no file is deleted, because (?:this login sees )?(no column|the ignore pattern|\\w+)")
                    .matcher(said);
            assertEquals(row.get(1), cause.lookingAt() ? "stopped by " + cause.group(1) : said.replace(".t.c", ""));
        });
    }

    @Test
    void theCatalogGetsTheSharedStatements() {
        assertEquals(words(RuleTables.read("catalog.txt")),
                words(Catalog.POSTGRESQL + Catalog.MYSQL_SELECT + Catalog.MYSQL_NAMED + Catalog.MYSQL_TEXTS));
    }

    private static Path pathOf(Path folder, String place) {
        String hidden = ".quarantine/~/" + KEY + "/" + "0".repeat(32);
        return folder.resolve(Map.of("live", KEY, "copy", hidden, "old", ".quarantine/" + KEY).get(place));
    }

    private static List<Path> filesIn(Path folder) throws IOException {
        try (Stream<Path> all = Files.exists(folder) ? Files.walk(folder) : Stream.of()) {
            return all.filter(Files::isRegularFile).toList();
        }
    }

    private static String contentsOf(Path folder) throws IOException {
        List<String> found = new ArrayList<>();
        for (String place : PLACES) {
            for (Path file : filesIn(folder)) {
                if (file.toString().replaceAll("[0-9a-f]{32}$", "0".repeat(32)).equals("" + pathOf(folder, place))) {
                    String text = Files.readString(file);
                    found.add(text.equals(place) ? place : place + "=" + text);
                }
            }
        }
        return found.isEmpty() ? "none" : String.join(" ", found);
    }

    private static boolean passesSieve(String name, String text) {
        var sieve = new NameFilter();
        sieve.add(Mentions.stemOf(name));
        return sieve.find(text).contains(Mentions.stemOf(name));
    }

    private static String select(String schemas) {
        List<TableColumn> found = Stream.of(schemas.split(" ")).map(one -> new TableColumn(
                one.replace("!", "") + ".t.c", "", "", one.endsWith("!") ? "hidden" : null, one.startsWith("own")))
                .toList();
        try {
            return new Scope(List.of("backup.*", "own.*", "old*")).select("t.c", found)
                    .stream().map(TableColumn::label)
                    .collect(Collectors.joining(" "));
        } catch (LeaseException refusal) {
            return refusal.getMessage();
        }
    }

    /** The outcome, the store's contents, the fate and the other events. */
    private static List<String> delete(String quarantine, String item, boolean isUsed, Path folder) throws Exception {
        List<String> outcomes = new ArrayList<>();
        List<String> events = new ArrayList<>();
        var options = Leasehold.builder().database(DATABASE).observer(new LeaseObserver() {
            @Override
            public void deletionEnded(String kind, String outcome) {
                outcomes.add(outcome);
            }
        });
        var deleter = new Deleter((connection, keys) -> isUsed ? keys : List.of(), Store.of(folder))
                .forget((connection, keys) -> events.add("forget")).after(key -> {
                    events.add("after");
                    if (quarantine.equals("broken")) {
                        throw new IllegalStateException("the hook is broken");
                    }
                });
        try (var kit = new TestLeasehold(options); Connection connection = DATABASE.getConnection()) {
            Object payload = item.equals("purge") ? Map.of("leasehold.purge", true) : null;
            connection.setAutoCommit(false);
            if (!item.equals("stranger")) {
                kit.client().outbox("files").enqueue(connection, KEY, payload, Duration.ZERO);
            }
            String state = kit.handleBatch(kit.item("files", KEY, payload),
                    quarantine.equals("off") ? deleter.withoutQuarantine() : deleter.quarantine(Duration.ofDays(30)));
            if (events.contains("after") && !state.equals("finished")) {
                events.add("retry");
            }
            kit.forward("files");
            if (state.equals("finished") && kit.state("files", KEY).equals("ready")
                    && Quarantine.PURGE.equals(kit.payload("files", KEY))) {
                events.add("purge");
            }
            var outbox = (MemoryOutbox) kit.client().backend.outboxTable();
            return List.of(String.join(" ", outcomes), contentsOf(folder),
                    outbox.fates.getOrDefault("files/" + KEY, "-"), RuleTables.cellOf(events));
        }
    }
}
