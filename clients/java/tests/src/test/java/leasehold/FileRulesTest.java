package leasehold;

import static leasehold.RuleTables.each;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.internal.files.Catalog;
import leasehold.internal.files.Catalog.Place;
import leasehold.internal.files.Mentions;
import leasehold.internal.files.Quarantine;
import leasehold.internal.files.Scope;
import leasehold.internal.files.Sieve;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** The Deleter follows every row of deletions.txt, mentions.txt and places.txt, on a real folder. */
class FileRulesTest {
    private static final String KEY = "docs/a";
    private static final List<String> PLACES = List.of("live", "copy");
    private static final DataSource DATABASE = new DriverManagerDataSource("jdbc:h2:mem:files");

    @TestFactory
    Stream<DynamicTest> deletions(@TempDir Path folders) {
        return each("deletions", 8, row -> {
            Path folder = Files.createTempDirectory(folders, "store");
            for (String place : PLACES) {
                if (row.get(3).equals(place) || row.get(3).equals("both")) {
                    Files.createDirectories(pathOf(folder, place).getParent());
                    Files.writeString(pathOf(folder, place), place);
                }
            }
            assertEquals(row.subList(4, 8), delete(row.get(0), row.get(1), row.get(2).equals("used"), folder));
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
    Stream<DynamicTest> places() {
        return each("places", 3, row -> {
            String said = select(row.get(0).equals("strict"), row.get(1));
            Matcher cause = Pattern.compile("no file is deleted, because (?:this login sees )?(no column|\\w+)")
                    .matcher(said);
            assertEquals(row.get(2), cause.lookingAt() ? "stopped by " + cause.group(1) : said.replace(".t.c", ""));
        });
    }

    @Test
    void theCatalogGetsTheSharedStatements() {
        assertEquals(words(RuleTables.read("catalog.txt")),
                words(Catalog.POSTGRESQL + Catalog.MYSQL_SELECT + Catalog.MYSQL_NAMED + Catalog.MYSQL_TEXTS));
    }

    private static Path pathOf(Path folder, String place) {
        return folder.resolve(place.equals("live") ? KEY : ".quarantine/" + KEY);
    }

    private static String contentsOf(Path folder) throws IOException {
        List<String> found = new ArrayList<>();
        for (String place : PLACES) {
            if (Files.exists(pathOf(folder, place))) {
                String text = Files.readString(pathOf(folder, place));
                found.add(text.equals(place) ? place : place + "=" + text);
            }
        }
        return found.isEmpty() ? "none" : String.join(" ", found);
    }

    private static boolean passesSieve(String name, String text) {
        var sieve = new Sieve();
        sieve.add(Mentions.stemOf(name));
        return sieve.find(text).contains(Mentions.stemOf(name));
    }

    private static String select(boolean isStrict, String schemas) {
        List<Place> found = Stream.of(schemas.split(" ")).map(one -> new Place(one.replace("!", "") + ".t.c", "", "",
                one.endsWith("!") ? "hidden" : null, one.startsWith("own"))).toList();
        try {
            return new Scope(List.of(Scope.glob("backup.*"), Scope.glob("own.*")), isStrict).select("t.c", found)
                    .stream().filter(place -> place.obstacle() == null).map(Place::label)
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
                    quarantine.equals("off") ? deleter : deleter.quarantine(Duration.ofDays(30)));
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
