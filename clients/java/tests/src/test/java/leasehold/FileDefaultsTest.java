package leasehold;

import static leasehold.RuleTables.each;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import leasehold.internal.files.Mentions;
import leasehold.internal.files.Quarantine;
import leasehold.internal.files.StoreOwners;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What protects the files of an application that sets nothing optional. */
class FileDefaultsTest extends FileFixture {
    @Test
    void theQuarantineIsTheDefault() throws Exception {
        site.deleter = new Deleter(FileSite.COLUMNS, site.store);
        site.put("a");
        site.drop("a");
        assertEquals("quarantined", site.outbox().fates.get("files/a"));
        assertEquals(1, site.files().size());
    }

    @Test
    void aWorkerWithOnlyAFunctionDoesNotStart() {
        var deleter = new Deleter(FileSite.COLUMNS, key -> { });
        var refusal = assertThrows(IllegalStateException.class,
                () -> site.client.worker("files").startBatches(deleter));
        assertTrue(refusal.getMessage().endsWith("add .withoutQuarantine()"));
    }

    @TestFactory
    Stream<DynamicTest> patterns() {
        return each("patterns", 2, row -> {
            Set<String> names = new HashSet<>();
            for (int number = 0; number <= 10; number++) {
                names.addAll(words(row.get(0).replace("#", "" + number)));
            }
            assertEquals(words(row.get(1)), Mentions.likePatterns(names));
        });
    }

    @TestFactory
    Stream<DynamicTest> owners(@TempDir Path folders) {
        return each("owners", 2, row -> {
            Store store = Store.of(Files.createTempDirectory(folders, "site").resolve("store"));
            String answer = null;
            for (String step : row.get(0).split(", ")) {
                answer = takeStep(store, words(step).get(0), words(step).get(1));
            }
            assertEquals(row.get(1), answer);
        });
    }

    @Test
    void aMarkIsNeitherReportedNorQueued() throws Exception {
        site.put("a");
        site.use("a");
        takeStep(site.store, "work", "a1");
        queue("");
        assertEquals("total: 0", site.report().get("quarantined"));
        assertEquals(List.of(), site.queued());
    }

    @ParameterizedTest
    @CsvSource({"'', docs/orphan", "back, -", "backup/, backup/monday", "dump, dump.sql"})
    void aFolderWithoutAFileInUseIsQueuedOnlyByItsName(String prefix, String queued) throws Exception {
        site.put("docs/used docs/orphan backup/monday dump.sql");
        site.use("docs/used");
        queue(prefix);
        assertEquals(words(queued), site.queued());
    }

    private void queue(String prefix) throws Exception {
        site.deleter.report(site.client, "files", prefix, Duration.ZERO, line -> { }, progress -> { });
    }

    private static String takeStep(Store store, String action, String database) throws Exception {
        var owners = new StoreOwners(new Quarantine(store), true);
        char letter = database.charAt(0);
        String place = Character.toString(Character.toLowerCase(letter)).repeat(16);
        if (action.equals("claim") || action.equals("share")) {
            owners.claim(place, action.equals("share"));
            return null;
        }
        String installation = action.equals("work") ? database.substring(1) : null;
        var applicant = new StoreOwners.Applicant(place, installation, () -> Character.isUpperCase(letter));
        String fault = owners.fault(applicant, true);
        if (fault == null) {
            return "yes";
        }
        return fault.contains("belongs to another") ? "foreign" : "unclaimed";
    }
}
