package leasehold;

import static leasehold.RuleTables.each;
import static leasehold.RuleTables.rows;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import leasehold.internal.job.SealFaults;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Every row of seals.txt. tests/clients/money/test_seals_on_servers.py runs it on the servers. */
class SealsTest {
    /** The marks of the rows that are not for this server. */
    private static final List<String> LACKS = words(Objects.toString(System.getenv("PAYROLL_LACKS"), "lenient"));

    @TestFactory
    Stream<DynamicTest> seals() {
        return each(rows("seals", 4).stream().filter(row -> !LACKS.contains(words(row.get(3)).get(0))), row -> {
            try (var payroll = new Payroll()) {
                payroll.seal(row.get(2), row.get(0), words(row.get(1)).toArray(String[]::new));
                String outcome = payroll.release();
                String result = row.get(3).replaceFirst("^(lenient|filter) ", "");
                boolean isRefused = result.startsWith("refused ");
                assertTrue(outcome.contains(isRefused ? result.replace("refused ", "") : "FINISHED"), outcome);
                assertEquals(isRefused ? "" : result, payroll.send());
            }
        });
    }

    @Test
    void currenciesAreThoseOfTheTable() {
        assertEquals(List.of(codesOf("code"), codesOf("word")),
                List.of(words(SealFaults.CURRENCIES), words(SealFaults.WORDS)));
    }

    private static List<String> codesOf(String kind) {
        return rows("seals", 2).stream().filter(row -> row.get(0).equals(kind))
                .flatMap(row -> words(row.get(1)).stream()).toList();
    }
}
