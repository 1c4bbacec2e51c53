package leasehold;

import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.function.ThrowingConsumer;

/** Reads the tables of tests/clients/rules/. */
final class RuleTables {
    /** That of the repository. */
    static final Path ROOT = Path.of(System.getProperty("leasehold.root"));

    private RuleTables() {}

    static String read(String file) {
        try {
            return Files.readString(ROOT.resolve("tests/clients/rules").resolve(file));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** The cells of each row that has that many columns. */
    static List<List<String>> rows(String table, int columns) {
        List<List<String>> rows = read(table + ".txt").lines().filter(line -> !line.startsWith("#"))
                .map(line -> Stream.of(line.split(" \\| ", -1)).map(String::strip).toList())
                .filter(cells -> cells.size() == columns).toList();
        assertFalse(rows.isEmpty(), table);
        return rows;
    }

    /** A test for each of those rows. */
    static Stream<DynamicTest> each(String table, int columns, ThrowingConsumer<List<String>> test) {
        return each(rows(table, columns).stream(), test);
    }

    static Stream<DynamicTest> each(Stream<List<String>> rows, ThrowingConsumer<List<String>> test) {
        return DynamicTest.stream(rows, row -> String.join(" | ", row), test);
    }

    /** None for the cell {@code -}. */
    static List<String> words(String text) {
        return text.equals("-") || text.isBlank() ? List.of() : List.of(text.strip().split("\\s+"));
    }

    /** The opposite. */
    static String cellOf(List<String> words) {
        return words.isEmpty() ? "-" : String.join(" ", words);
    }
}
