package leasehold.internal.files;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SpoolTest {
    @ParameterizedTest
    @CsvSource({"1, 가|b|c", "2, 가b|c", "3, 가bc", "4, 가bc"})
    void eachRowIsInOnePageOfAtMostTheGivenSize(int size, String expected) throws Exception {
        List<String> pages = new ArrayList<>();
        try (var spool = new Spool()) {
            List.of("가", "b", "c").forEach(spool::add);
            spool.readPages(size, row -> row[0], page -> pages.add(String.join("", page)));
        }
        assertEquals(expected, String.join("|", pages));
    }
}
