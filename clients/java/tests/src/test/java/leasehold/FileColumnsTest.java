package leasehold;

import static leasehold.Refusals.assertContains;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.files.DeleterContext;
import leasehold.internal.files.UndeclaredColumns;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which values of a column keep a file, and what the search of undeclared columns finds. */
class FileColumnsTest extends FileFixture {
    private static final FileColumns URLS =
            new FileColumns().holding("document.file", FileColumns.urlKey("https://cdn.example/"));
    private static final TableColumn NOTES = new TableColumn("note.text", "note", "text", null, true);

    @ParameterizedTest
    @CsvSource({"https://cdn.example/docs/a, true", "https://old.example/docs/a, true", "docs%2Fa, true",
        "https://cdn.example/./docs/a, true", "https://cdn.example/other/docs/a, false"})
    void aUrlKeepsTheFileThatItMayMean(String url, boolean keeps) throws Exception {
        site.deleter = new Deleter(URLS, site.store);
        site.put("docs/a");
        site.use(url);
        site.drop("docs/a");
        assertEquals(keeps, site.store.exists("docs/a"));
    }

    @Test
    void aTextKeepsTheFilesThatItNames() throws Exception {
        site.use("<docs/a,xdocs/b>");
        assertEquals(Set.of("docs/a"), site.findUsed(FileSite.COLUMNS, words("docs/a docs/b")));
    }

    @Test
    void aValueKeepsItsFileWhateverTheKeyFunctionSays() throws Exception {
        site.deleter = new Deleter(new FileColumns().holding("document.file", value -> ""), site.store);
        site.put("a B");
        site.putBeside("B", "=b");
        site.useAll("a b");
        Map<String, String> report = site.report();
        assertEquals(List.of("total: 3", "total: 0"), List.of(report.get("used"), report.get("missing")));
    }

    @Test
    void aLenientCollationKeepsAFileInAWorkerButNotInTheReport() throws Exception {
        site.withLinks().execute("ALTER TABLE document ALTER file varchar_ignorecase(99)");
        site.use("CURRENT/A");
        assertContains("orphan", site.report().get("docs/a"));
        site.drop("docs/a");
        assertTrue(site.store.exists("docs/a"));
    }

    @Test
    void aLenientCollationDoesNotEndTheDoubtAboutARenamedRow() throws Exception {
        site.execute("ALTER TABLE document ALTER file varchar_ignorecase(99)");
        site.useAll("OLD new");
        site.put("old OLD");
        site.rename("old", "new");
        site.enqueue("old");
        assertEquals("finished", site.work("old"));
        assertEquals(List.of("old"), site.queued());
        assertContains("[successor_missing]", site.report().get("old"));
    }

    @Test
    void aColumnThatCannotBeReadIsNeverTakenForEmpty() throws Exception {
        var misspelled = new FileColumns().holding("document.flie");
        assertThrows(SQLException.class, () -> site.findUsed(misspelled, List.of("a")));
    }

    @Test
    void theStoreIsTestedOnlyWithKeysThatItShouldHave() throws Exception {
        site.useAll("https://cdn.example/a https://old.example/b logo <c>");
        DeleterContext context = site.context(URLS.containing("document.body").keep("logo"), site.store);
        assertEquals(Set.of("a"), Set.copyOf(context.sample()));
    }

    private UndeclaredColumns search(TableColumn... columns) throws Exception {
        var files = Map.of("docs/used", true, "docs/orphan", false, "abc", false, "12345", false);
        return UndeclaredColumns.search(site.context(FileSite.COLUMNS.ignore("log.*"), site.store), files, columns);
    }

    @ParameterizedTest
    @CsvSource({"docs/orphan docs/used, holds 2, docs/orphan", "<docs/orphan> docs/orphan, contains 1, docs/orphan",
        "docs/used abc 12345, holds 1, -"})
    void anUndeclaredColumnWithNamesIsListed(String values, String detail, String orphans) throws Exception {
        site.execute("CREATE TABLE note (text varchar(99)) AS SELECT NULL");
        for (String value : words(values)) {
            site.execute("INSERT INTO note VALUES (?)", value);
        }
        UndeclaredColumns found = search(NOTES);
        assertContains(detail, found.lines());
        assertEquals(Set.copyOf(words(orphans)), found.orphans());
        assertEquals(List.of(), found.partlyRead());
    }

    @Test
    void declaredAndIgnoredColumnsAreNotSearched() throws Exception {
        site.use("docs/orphan");
        var declared = new TableColumn("document.file", "document", "file", null, true);
        var ignored = new TableColumn("log.file", "document", "file", null, true);
        assertEquals(List.of(), search(declared, ignored).lines());
    }

    @Test
    void aColumnThatNamesOrphansAndIsTooLongIsADoubt() throws Exception {
        site.execute("CREATE VIEW note (text) AS "
                + "SELECT CASE x WHEN 1 THEN 'docs/orphan' END FROM SYSTEM_RANGE(1, 100001)");
        UndeclaredColumns found = search(NOTES);
        assertContains("only its first 100000 rows", found.lines());
        assertEquals(List.of("note.text"), found.partlyRead());
    }
}
