package leasehold;

import static leasehold.RuleTables.each;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.text.Normalizer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import leasehold.internal.files.AliasCache;
import leasehold.internal.files.Aliases;
import leasehold.internal.files.DerivedFiles;
import leasehold.internal.link.Link;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** The Deleter compares files and not strings, and keeps a file in doubt. The store is a real folder. */
class FileNamesTest {
    @TempDir Path folders;

    @TestFactory
    Stream<DynamicTest> paths() {
        return each("paths", 3, row -> {
            try (var site = new FileSite(folders).withLinks()) {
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
            try (var site = new FileSite(folders).withLinks()) {
                String stored = row.get(2);
                String result = row.get(3);
                site.put("old");
                site.putBeside("old", stored);
                site.useAll(row.get(1));
                words(row.get(0)).forEach(change -> site.rename(change.split(">")[0], change.split(">")[1]));
                site.enqueue("old");
                if (!stored.startsWith("=")) {
                    assertEquals(result.equals("doubt"), site.report().get("old").endsWith("[successor_missing]"));
                }
                assertEquals("finished", site.work("old"));
                assertEquals(!result.equals("-"), site.store.exists("old"));
                String line = site.report().getOrDefault("old", "none").split(":")[0];
                assertEquals(Map.of("doubt", "queued", "kept", "none", "-", "quarantined").get(result), line);
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> aSuccessorKeepsAnOrphanAndItsThumbnail() {
        return each("successors", 4, row -> {
            try (var site = new FileSite(folders).withLinks()) {
                String result = row.get(3);
                site.put("old old.small");
                site.putBeside("old", row.get(2));
                site.useAll(row.get(1));
                words(row.get(0)).forEach(change -> site.rename(change.split(">")[0], change.split(">")[1]));
                Map<String, String> report = site.report();
                assertEquals(!result.equals("-"), report.get("old.small").startsWith("derived"));
                if (!row.get(2).startsWith("=")) {
                    String line = report.getOrDefault("old", "");
                    assertEquals(result.equals("doubt"), line.endsWith("[successor_missing]"));
                }
            }
        });
    }

    @Test
    void aSuccessorKeepsTheFileForACheckThatCannotBeSurveyed() throws Exception {
        try (var site = new FileSite(folders).withLinks()) {
            Deleter.InUse inUse = (connection, keys) -> keys.stream().filter("./docs/a"::equals).toList();
            site.deleter = new Deleter(inUse, site.store);
            site.rename("docs/a", "./docs/a");
            site.drop("docs/a");
            assertTrue(site.store.exists("docs/a"));
            assertEquals(List.of(), site.queued());
        }
    }

    @Test
    void aNameWithoutAFileIsInNoDoubtAndPromisesNoMove() throws Exception {
        try (var site = new FileSite(folders).withLinks()) {
            site.use("new");
            site.rename("old", "new");
            site.enqueue("old");
            assertTrue(site.report().get("old").contains("nothing would be removed"));
            site.work("old");
            assertEquals("quarantined", site.outbox().fates.get("files/old"));
        }
    }

    @TestFactory
    Stream<DynamicTest> folding() {
        return each("folding", 4, row -> {
            String file = spelled(row.get(0));
            boolean keeps = row.get(3).equals("yes");
            assumeTrue(file.matches("\\p{ASCII}*") || "UTF-8".equals(System.getProperty("sun.jnu.encoding")),
                    "Java can name such a file only in a UTF-8 locale");
            try (var site = new FileSite(folders).withLinks()) {
                site.put(file);
                site.putBeside(file, spelled(row.get(1)));
                site.use(spelled(row.get(2)));
                assertEquals(keeps, !site.report().containsKey(file));
                site.drop(file);
                assertEquals(keeps, site.store.exists(file));
            }
        });
    }

    private static String spelled(String cell) {
        return cell.contains("NFD:") ? Normalizer.normalize(cell.replace("NFD:", ""), Normalizer.Form.NFD) : cell;
    }

    @Test
    void foldingKeepsAPlaceholderInAnotherCase() throws Exception {
        try (var site = new FileSite(folders).withLinks()) {
            site.put("LOGO");
            site.putBeside("LOGO", "=logo");
            assertFalse(site.report().containsKey("LOGO"));
        }
    }

    @Test
    void aSurveyServesNeitherLaterKeysNorBothAMoveAndItsPurge() throws Exception {
        try (var site = new FileSite(folders).withLinks()) {
            var engine = new DeleterEngine(new DeleterOptions(FileSite.COLUMNS, site.store::delete, site.store));
            Callable<Aliases> survey = () -> {
                Thread.sleep(10); // A survey that takes no time expires at once.
                return engine.context(site.client, "files").survey();
            };
            var lasting = new AliasCache(null);
            assertNotSame(lasting.recent(survey, Long.MIN_VALUE), lasting.recent(survey, Link.now()));
            var instant = new AliasCache(Duration.ZERO);
            assertNotSame(instant.recent(survey, Long.MIN_VALUE), instant.recent(survey, Long.MIN_VALUE));
        }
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
        try (var site = new FileSite(folders).withLinks()) {
            site.store.putProbe("docs/a.small");
            site.use("second");
            assertTrue(site.report().get("docs/a.small").startsWith("derived"));
        }
    }

    @Test
    void aLinkIsRestoredAndErasedWithItsFile() throws Exception {
        try (var site = new FileSite(folders).withLinks()) {
            Leasehold client = site.client;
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
    void theReportKeepsTheTargetOfAQueuedLink() throws Exception {
        try (var site = new FileSite(folders).withLinks()) {
            site.enqueue("docs/link");
            assertEquals("derived: a link that may come back leads to it", site.report().get("docs/a"));
        }
    }

    @Test
    void anErasureNamesATargetOutsideTheStore() throws Exception {
        try (var site = new FileSite(folders).withLinks()) {
            Path outside = Files.createFile(site.root.resolveSibling("volume/scan"));
            Files.createSymbolicLink(site.root.resolve("imported"), outside);
            Finding finding = site.deleter.erase(site.client, "files", "imported", "ann", "a leak");
            assertEquals("failed", finding.type());
            assertTrue(finding.detail().contains(outside.toString()) && Files.exists(outside));
        }
    }
}
