package leasehold;

import static leasehold.FileSite.DAY;
import static leasehold.Refusals.assertContains;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the lines of a report tell an operator. reports.txt has which lines there are. */
class FileReportsTest extends FileFixture {
    private void assertLines(String... subjectsAndWords) throws Exception {
        Map<String, String> report = site.report();
        for (String expected : subjectsAndWords) {
            String[] parts = expected.split(" ", 2);
            assertContains(parts[1], report.get(parts[0]));
        }
    }

    private String queueOrphans() throws Exception {
        List<Finding> lines = new ArrayList<>();
        site.deleter.report(site.client, "files", "", DAY, lines::add, progress -> { });
        return lines.toString();
    }

    @Test
    void eachLineSaysWhatWillHappen() throws Exception {
        site.put("due ~waiting ~forgotten ~wanted wanted.small hinted");
        site.useAll("wanted other/hinted");
        site.enqueue("due waiting wanted hinted");
        assertLines("due would be quarantined", "waiting waits for its purge", "forgotten no purge is queued",
                "wanted in use by document.file: restore it", "wanted.small derived", "hinted it is being deleted");
    }

    @Test
    void orphansAreCountedByFolder() throws Exception {
        site.put("docs/a docs/b docs/c backup/d e");
        site.use("docs/a");
        assertLines("docs/ to queue: 2, files in use: 1; your application uploads", "backup/ look at them first",
                "(top) to queue: 1", "missing total: 0");
        assertFalse(site.report().containsKey("derived"));
    }

    @Test
    void aTextKeepsAFileWhoseNameEndsWithoutAWord() throws Exception {
        site.put("scan(1)");
        site.use("<scan(1)>");
        assertLines("used total: 1", "orphan total: 0");
    }

    @Test
    void aFileIsListedWithItsFirstColumn() throws Exception {
        site.put("a");
        site.useAll("a <a>");
        site.enqueue("a");
        assertLines("a in use by document.file");
    }

    @Test
    void theApplicationsOwnCheckIsAskedToo() throws Exception {
        site.deleter = new Deleter((connection, keys) -> keys.stream().filter("a"::equals).toList(), site.store);
        site.put("~a b");
        assertLines("a quarantined: in use: restore it", "b orphan");
        assertEquals("in use", site.deleter.restore(site.client, "files", List.of()).get(0).detail());
    }

    @Test
    void aTargetOfALinkAndAReservedKeyAreNotQueued() throws Exception {
        site.withLinks().put("docs/a used");
        site.store.putProbe("~bundle/b");
        Files.setLastModifiedTime(site.root.resolve("~bundle/b"), FileTime.fromMillis(0));
        site.use("used");
        String lines = queueOrphans();
        assertContains("a link leads to it", lines);
        assertContains("the outbox cannot hold its key", lines);
        assertEquals(List.of(), site.queued());
        assertFalse(site.files().contains("current"));
    }

    @Test
    void aStoreWithItsOwnSpellingLosesNoFile() throws Exception {
        site.deleter = new Deleter(FileSite.COLUMNS, new OwnStore(site.store) {
            @Override
            public String canonicalKey(String name) {
                return name.replace("media:", "");
            }
        });
        site.put("a media:b");
        site.use("media:a");
        assertContains("the store opens another file under this name", queueOrphans());
        site.drop("a");
        assertEquals(words("a media:b"), site.files());
    }

    @ParameterizedTest
    @ValueSource(strings = {"docs/a/", "docs/a/.", "top/docs/a"})
    void aNameWithAnOddEndOrThroughALinkToTheTopKeepsItsFile(String name) throws Exception {
        site.put("docs/a");
        Files.createSymbolicLink(site.root.resolve("top"), Path.of("."));
        site.use(name);
        assertLines("used total: 1");
    }

    @Test
    void aFileWhoseSuccessorIsABrokenLinkWouldBeKept() throws Exception {
        site.put("old");
        Files.createSymbolicLink(site.root.resolve("new"), Path.of("nothing"));
        site.use("new");
        site.rename("old", "new");
        site.enqueue("old");
        assertLines("old [successor_missing]");
    }
}
