package leasehold;

import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertRefused;
import static leasehold.RuleTables.each;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.NoSuchFileException;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import leasehold.internal.files.AliasCache;
import leasehold.internal.files.Aliases;
import leasehold.internal.files.DeleterContext;
import leasehold.internal.files.EarlyRestore;
import leasehold.internal.files.Quarantine;
import leasehold.internal.files.StoreCheck;
import leasehold.internal.files.Successors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a worker does with the store: its quarantine, its tests of the store, and stores that cannot do everything. */
class FileStoresTest extends FileFixture {
    @Test
    void onlyItsOwnerCanEnterTheQuarantine() throws Exception {
        site.put("a");
        site.drop("a");
        assertEquals(PosixFilePermissions.fromString("rwx------"),
                Files.getPosixFilePermissions(site.root.resolve(".quarantine")));
    }

    @Test
    void aPurgeLeavesNoFolderInTheQuarantine() throws Exception {
        var quarantine = new Quarantine(site.store);
        site.put("uploads/7/a");
        quarantine.remove("uploads/7/a", false);
        quarantine.remove("uploads/7/a", true);
        assertTrue(Files.notExists(site.root.resolve(".quarantine/~/uploads")));
        assertTrue(Files.isDirectory(site.root.resolve("uploads/7")));
    }

    @Test
    void theReportNamesALinkThatLeavesTheStore() throws Exception {
        var lines = site.withLinks().report();
        lines.values().removeIf(line -> !line.startsWith("unreadable"));
        assertEquals(List.of("volume/"), List.copyOf(lines.keySet()));
    }

    @Test
    void aSecondFileWithTheKeyTakesThePlaceOfTheFirstCopy() throws Exception {
        var quarantine = new Quarantine(site.store);
        assertEquals("the store did not have it", quarantine.remove("a", false).reason());
        site.put("a");
        quarantine.remove("a", false);
        assertNull(quarantine.remove("a", false).reason());
        List<String> first = site.files();
        site.put("a");
        quarantine.remove("a", false);
        assertEquals(first, site.files());
    }

    @Test
    void aCopyUnderTheNameOfALinkedFolderIsRestored() throws Exception {
        site.withLinks().put("~current/b");
        site.deleter.restore(site.client, "files", List.of("current/b"));
        assertTrue(site.store.exists("docs/b"));
    }

    @Test
    void aRestoredLinkDoesNotReplaceANewerTarget() throws Exception {
        site.withLinks().drop("docs/a", "docs/link");
        Files.writeString(site.root.resolve("docs/a"), "newer");
        site.deleter.restore(site.client, "files", List.of("docs/link"));
        assertEquals("newer", Files.readString(site.root.resolve("docs/link")));
    }

    @Test
    void aLinkToItselfCanBeErased() throws Exception {
        site.withLinks();
        assertEquals("erased", site.deleter.erase(site.client, "files", "circle", "ann", "a leak").type());
    }

    @Test
    void aNameThatIsNoFileOfTheFolderStaysAsItIs() {
        for (String name : List.of("/", "./../a")) {
            assertEquals(name, site.store.canonicalKey(name));
        }
    }

    @Test
    void aFolderThatCannotBeListedIsAnError() throws Exception {
        Path circle = site.root.resolve("circle");
        Files.createSymbolicLink(circle, circle);
        assertThrows(FileSystemException.class, () -> site.store.list("circle/b/", object -> { }));
    }

    @Test
    void aStoreWithoutFoldersQuarantinesEachFile() throws Exception {
        var quarantine = new Quarantine(new OwnStore(site.store) {
            @Override
            public void move(String source, String target) throws Exception {
                Files.move(site.root.resolve(source), site.root.resolve(target));
            }
        });
        site.put("a b ~c");
        quarantine.remove("a", false);
        quarantine.remove("b", false);
        assertEquals(words("~a ~b ~c"), site.files());
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRaceInTheFirstMoveDoesNotMakeTheQuarantineGuessable(boolean isOtherFirst) throws Exception {
        var quarantine = new Quarantine(new OwnStore(site.store) {
            @Override
            public void move(String source, String target) throws Exception {
                if (isOtherFirst) {
                    delete("a");
                }
                super.move(source, target);
                if (source.equals("a")) {
                    delete(target);
                }
            }
        });
        site.put("a b");
        if (isOtherFirst) {
            assertThrows(NoSuchFileException.class, () -> quarantine.remove("a", false));
        } else {
            quarantine.remove("a", false);
        }
        quarantine.remove("b", false);
        assertContains("~/b/", site.files());
    }

    @Test
    void aListingThatFailsIsNotTakenForAnEmptyQuarantine() throws Exception {
        var quarantine = new Quarantine(new OwnStore(site.store) {
            @Override
            public void list(String prefix, Consumer<Listed> each) {
                throw new UncheckedIOException(new IOException("down"));
            }
        });
        assertRefused("down", () -> quarantine.remove("a", true));
    }

    @ParameterizedTest
    @CsvSource({"docs/, cannot find", ".quarantine/, cannot bring back"})
    void aStoreThatLosesAFileInAMoveIsUnfit(String losingFolder, String words) throws Exception {
        Store store = new OwnStore(site.store) {
            @Override
            public void putProbe(String key) throws Exception {
                site.store.putProbe(key);
            }

            @Override
            public void move(String source, String target) throws Exception {
                super.move(source, target);
                if (source.startsWith(losingFolder)) {
                    delete(target);
                }
            }
        };
        site.put("docs/a");
        var check = new StoreCheck(new Quarantine(store), true);
        assertContains(words, check.fault(List.of("docs/a"), site.context(FileSite.COLUMNS, store)));
    }

    @Test
    void aFolderIsTestedAgainOnlyIfItWasExchanged() throws Exception {
        var check = new StoreCheck(new Quarantine(site.store), false);
        DeleterContext context = site.context(FileSite.COLUMNS, site.store);
        site.put("a");
        site.use("a");
        assertNull(check.fault(List.of(), context));
        site.store.delete("a");
        assertNull(check.fault(List.of(), context));
        Files.move(site.root, site.root.resolveSibling("unmounted"));
        Files.createDirectory(site.root);
        assertContains("[wrong_store]", check.fault(List.of(), context));
    }

    /** The list gets each key that the store is asked about. */
    private Store deletingOnly(List<String> asked) {
        return new OwnStore(site.store) {
            @Override
            public boolean exists(String key) throws IOException {
                asked.add(key);
                throw new IOException("denied");
            }
        };
    }

    @Test
    void aStoreThatCannotBeTestedIsNotAskedForEachBatch() throws Exception {
        List<String> asked = new ArrayList<>();
        var check = new StoreCheck(new Quarantine(deletingOnly(asked)), false);
        for (String key : List.of("a", "b")) {
            assertNull(check.fault(List.of(key), site.context(FileSite.COLUMNS, site.store)));
        }
        assertEquals(List.of("a"), asked);
    }

    @Test
    void aWorkerThatMayOnlyDeleteRemovesAReplacedFile() throws Exception {
        site.deleter = new Deleter(FileSite.COLUMNS, deletingOnly(new ArrayList<>())).withoutQuarantine();
        site.put("old new");
        site.use("new");
        site.rename("old", "new");
        site.drop("old");
        assertEquals(List.of("new"), site.files());
    }

    @Test
    void aSuccessorThatTheStoreMayTidyKeepsTheFile() throws Exception {
        site.deleter = new Deleter(FileSite.COLUMNS, new OwnStore(site.store) {
            @Override
            public boolean exists(String key) {
                return Files.exists(site.root.resolve(key));
            }
        });
        site.put("docs/a");
        site.use("docs/../docs/a");
        site.rename("docs/a", "docs/../docs/a");
        site.drop("docs/a");
        assertEquals(List.of("docs/a"), site.files());
    }

    @Test
    void aLinkThatIsNewerThanTheSurveyKeepsItsTargetAsASuccessor() throws Exception {
        DeleterContext context = site.context(FileSite.COLUMNS, site.store);
        context.useAliases(context.survey());
        site.withLinks().use("docs/link");
        assertContains("as docs/link", new Successors(context, "docs/a").findNeed(List.of("docs/link")));
    }

    @Test
    void aSurveyOfAStoreWithExactNamesServesLaterBatches() throws Exception {
        DeleterContext context = site.context(FileSite.COLUMNS, new OwnStore(site.store));
        var cache = new AliasCache(null);
        long earliest = context.earliestSurvey(List.of("a"));
        Aliases first = cache.recent(() -> {
            Thread.sleep(300); // A survey lasts for thirty times as long as it has taken.
            return context.survey();
        }, earliest);
        assertSame(first, cache.recent(context::survey, earliest));
    }

    @Test
    void onlyABusyWorkerLooksForFilesThatAreWantedBack() {
        var restore = new EarlyRestore();
        Stream<Integer> seconds = Stream.of(0, 1, 2, 3, 4, 20, 21, 22);
        assertEquals(List.of(2, 4, 22), seconds.filter(second -> restore.isDue(1000L * second)).toList());
    }
}
