package leasehold;

import static leasehold.FileSite.DAY;
import static leasehold.RuleTables.each;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import leasehold.internal.files.ShortReport;
import leasehold.internal.files.Usage;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** The report, the restore and the erasure follow their rule tables, and a Deleter refuses what it cannot do safely. */
class FileCommandsTest {
    @TempDir Path folders;

    @TestFactory
    Stream<DynamicTest> reports() {
        return each("reports", 5, row -> {
            try (var site = new FileSite(folders)) {
                site.put(row.get(0));
                site.useAll(row.get(1));
                site.enqueue(row.get(2));
                String result = row.get(4);
                List<Finding> found = new ArrayList<>();
                Executable report = () -> site.deleter.report(site.client, "files", "", DAY, found::add, text -> { });
                if (result.matches("[0-9]+")) {
                    report.execute();
                    assertEquals(result, found.get(found.size() - 1).detail());
                    assertEquals(words(row.get(2)).size() + Integer.parseInt(result), site.queued().size());
                } else {
                    assertRefused(result, report);
                }
                found.removeIf(line -> List.of("total", "folder").contains(line.type()));
                List<String> listed = found.stream().map(line -> line.type() + ":" + line.subject()).sorted().toList();
                assertEquals(words(row.get(3)), listed);
            }
        });
    }

    @Test
    void aReportQueuesOnlyUnderItsPrefixAndAfterAYes() throws Exception {
        try (var site = new FileSite(folders)) {
            site.put("docs/a docs/b backup/c");
            site.use("docs/a");
            site.deleter.report(site.client, "files", "docs/", DAY, line -> { }, text -> { }, count -> false);
            assertEquals(List.of(), site.queued());
            site.deleter.report(site.client, "files", "docs/", DAY, line -> { }, text -> { }, count -> true);
            assertEquals(List.of("docs/b"), site.queued());
        }
    }

    @Test
    void aShortReportListsTenDerivedFilesAndEveryOtherLine() {
        List<String> types = new ArrayList<>();
        var report = new ShortReport(line -> types.add(line.type()), "--all");
        words("derived ".repeat(12) + "orphan").forEach(type -> report.accept(new Finding(type, "a", 1L, "")));
        assertEquals(words("derived ".repeat(10) + "omitted orphan"), types);
    }

    @TestFactory
    Stream<DynamicTest> repairs() {
        return each("repairs", 6, row -> {
            try (var site = new FileSite(folders)) {
                site.put(row.get(1));
                site.useAll(row.get(2));
                List<Finding> found = switch (row.get(0)) {
                    case "restore" -> site.deleter.restore(site.client, "files", List.of("a"));
                    case "restore-used" -> site.deleter.restore(site.client, "files", List.of());
                    case "erase" -> List.of(erase(site, site.deleter, "a"));
                    default -> List.of(erase(site, site.deleter.after(Integer::parseInt), "a"));
                };
                assertEquals(words(row.get(3)), found.stream().map(Finding::type).toList());
                found.forEach(line -> assertTrue(line.detail().contains(row.get(4)), line.detail()));
                assertEquals(words(row.get(5)), site.files());
            }
        });
    }

    /** It cannot delete the file "stuck", or the version "locked". Each key has at most one version. */
    private static final class VersionedStore extends OwnStore {
        private final Map<String, String> versions;

        VersionedStore(Store folder, Map<String, String> versions) {
            super(folder);
            this.versions = versions;
        }

        @Override
        public void delete(String key) throws Exception {
            if (!key.equals("stuck")) {
                super.delete(key);
            }
        }

        @Override
        public void storedVersions(String prefix, BiConsumer<String, String> each) {
            versions.keySet().stream().filter(key -> key.startsWith(prefix))
                    .forEach(key -> each.accept(key, versions.get(key)));
        }

        @Override
        public void deleteStoredVersion(String key, String version) throws IOException {
            if (version.equals("locked")) {
                throw new IOException("denied");
            }
            versions.remove(key, version);
        }
    }

    @Test
    void anErasureSaysWhatRemains() throws Exception {
        try (var site = new FileSite(folders)) {
            var versions = new HashMap<>(Map.of("a", "1", ".quarantine/a", "2", "ab", "3", "b", "locked"));
            var deleter = new Deleter(FileSite.COLUMNS, new VersionedStore(site.store, versions));
            site.put("stuck");
            assertEquals("erased", erase(site, deleter, "a").type());
            assertEquals("erased", erase(site, deleter, "a").type());
            assertTrue(erase(site, deleter, "b").toString().matches("failed.*b .version locked.*"));
            assertTrue(erase(site, deleter, "stuck").toString().matches("failed.*still has it.*"));
            assertEquals(Set.of("ab", "b"), versions.keySet());
        }
    }

    @TestFactory
    Stream<DynamicTest> answers() {
        return each("answers", 3, row -> {
            List<String> used = words(row.get(0));
            Deleter.InUse inUse = (connection, keys) -> {
                Stream<String> exact = keys.stream().filter(used::contains);
                return switch (row.get(1)) {
                    case "exact" -> exact.toList();
                    case "first" -> exact.limit(1).toList();
                    case "upper" -> exact.map(String::toUpperCase).toList();
                    default -> used;
                };
            };
            assertEquals(Set.copyOf(words(row.get(2))), Usage.findUsed(inUse, null, words("a b c d")).keySet());
        });
    }

    @Test
    void refusalsNameTheirCause() throws Exception {
        try (var site = new FileSite(folders)) {
            var withoutStore = new Deleter(FileSite.COLUMNS, key -> { });
            assertRefused("needs a Store", () -> withoutStore.quarantine(DAY));
            assertRefused("needs a Store", () -> withoutStore.restore(site.client, "files", List.of()));
            assertRefused("say who asks", () -> site.deleter.erase(site.client, "files", "a", " ", "a leak"));
            assertRefused("and why", () -> site.deleter.erase(site.client, "files", "a", "ann", ""));
            assertRefused("below the folder", () -> site.store.delete("../a"));
            assertRefused("invalid column", () -> new FileColumns().holding("file"));
            assertRefused("returned null", () -> Usage.findUsed((connection, keys) -> null, null, List.of("a")));
            Files.delete(site.root);
            assertRefused("cannot be listed", site::report);
            site.put("a");
            site.use("a");
            site.deleter = new Deleter(new FileColumns().holding("document.file", url -> url.substring(9)), site.store);
            assertRefused("the key function of document.file fails", site::report);
        }
    }

    @Test
    void aPermanentErrorIsNotRetried() throws Exception {
        try (var site = new FileSite(folders)) {
            site.deleter = site.deleter.permanent(IllegalArgumentException.class::isInstance);
            site.enqueue("../a");
            assertEquals("dead", site.work("../a"));
        }
    }

    private static Finding erase(FileSite site, Deleter deleter, String key) throws Exception {
        return deleter.erase(site.client, "files", key, "ann", "a leak");
    }

    private static void assertRefused(String words, Executable call) {
        String message = assertThrows(RuntimeException.class, call).getMessage();
        assertTrue(message.contains(words), message);
    }
}
