package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.internal.files.Catalog;
import leasehold.internal.files.Catalog.Place;
import leasehold.internal.files.Mentions;
import leasehold.internal.files.Quarantine;
import leasehold.internal.files.Scope;
import leasehold.internal.files.Sieve;
import leasehold.internal.link.Wire;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Answers the questions in one JSON file, in another; see test_file_rules.py. */
public final class FileRulesProbe {
    private static final String KEY = "docs/a";
    private static final DataSource DATABASE = new DriverManagerDataSource("jdbc:h2:mem:rules");

    private FileRulesProbe() {}

    public static void main(String[] files) throws Exception {
        List<Object> answers = new ArrayList<>();
        for (JsonNode question : Wire.JSON.readTree(new File(files[0]))) {
            List<String> cells = new ArrayList<>();
            question.forEach(cell -> cells.add(cell.asText()));
            answers.add(switch (cells.get(0)) {
                case "catalog" -> Catalog.POSTGRESQL + Catalog.MYSQL_SELECT + Catalog.MYSQL_NAMED + Catalog.MYSQL_TEXTS;
                case "mention" -> List.of(new Mentions(List.of(cells.get(1), "other.pdf")).find(cells.get(2)),
                        Mentions.likePattern(cells.get(1)), passesSieve(cells.get(1), cells.get(2)));
                case "places" -> select(cells.get(1).equals("strict"), cells.get(2));
                default -> delete(cells.get(1), cells.get(2), cells.get(3).equals("used"), cells.get(4));
            });
        }
        Wire.JSON.writeValue(new File(files[1]), answers);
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

    /** The outcome, the fate and the other events. */
    private static List<Object> delete(String quarantine, String item, boolean isUsed, String folder)
            throws Exception {
        List<String> outcomes = new ArrayList<>();
        List<String> events = new ArrayList<>();
        var options = Leasehold.builder().database(DATABASE).observer(new LeaseObserver() {
            @Override
            public void deletionEnded(String kind, String outcome) {
                outcomes.add(outcome);
            }
        });
        var deleter = new Deleter((connection, keys) -> isUsed ? keys : List.of(), Store.of(Path.of(folder)))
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
            return List.of(String.join(" ", outcomes), outbox.fates.getOrDefault("files/" + KEY, "-"), events);
        }
    }
}
