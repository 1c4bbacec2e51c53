package leasehold.internal.files;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import leasehold.Store;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A survey asks the store only about the names that it may change, because a table can have millions of others. */
class SpellingTest {
    @ParameterizedTest
    @CsvSource({"a/b.txt, false", "a/./b, true", "a//b, true", "a\\b, true", ".a, true", "/a, true", "a., true",
        "a/, true"})
    void aFolderChangesOnlyUntidyNames(String name, boolean isUntidy) {
        assertEquals(isUntidy, Spelling.PATHS.mayChange(name));
        assertTrue(Spelling.ANY.mayChange(name));
        assertFalse(Spelling.EXACT.mayChange(name));
    }

    @Test
    void aFolderIsKnownToSpellPaths(@TempDir Path root) {
        assertEquals(Spelling.PATHS, Spelling.of(Store.of(root)));
    }
}
