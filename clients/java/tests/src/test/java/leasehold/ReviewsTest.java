package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.internal.job.seal.MinorUnits;
import leasehold.internal.money.Review;
import leasehold.internal.money.Spreadsheet;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** What the approval page shows, apart from Spring. */
class ReviewsTest {
    @TestFactory
    Stream<DynamicTest> amounts() {
        return RuleTables.each("approvals", 3, row ->
                assertEquals(row.get(2), MinorUnits.format(new BigDecimal(row.get(0)), row.get(1).replace("-", ""))));
    }

    @TestFactory
    Stream<DynamicTest> names() {
        return RuleTables.each("approvals", 2, row ->
                assertEquals(row.get(1), Spreadsheet.asName(row.get(0).replace('¶', '\n'))));
    }

    @Test
    void namesThatFailLeaveTheAmountsReadable() {
        var payments = List.of(new SealedList.Payment("r", "ann", BigDecimal.TEN, null));
        var review = new Review(new SealedList("2026-06", "seal", payments, List.of()), "KRW", payees -> {
            throw new IllegalStateException("no sellers");
        });
        String file = new String(review.toCsv(), StandardCharsets.UTF_8);
        assertTrue(file.endsWith("r,ann,Name unavailable: see the application's log,10,KRW\r\n"), file);
    }

    @Test
    void namesAreReadInBatchesAndOnlyForTheRowsShown() {
        List<Integer> batches = new ArrayList<>();
        List<SealedList.Payment> payments = IntStream.rangeClosed(1, 1001).mapToObj(Integer::toString)
                .map(payee -> new SealedList.Payment("r", payee, new BigDecimal("1.5"), null)).toList();
        var review = new Review(new SealedList("2026-06", "seal", payments, List.of()), "KRW", payees -> {
            batches.add(payees.size());
            return payees.stream().collect(Collectors.toMap(Long::valueOf, payee -> "Seller " + payee));
        });
        assertTrue(review.paymentTables().get(1).title().endsWith("smallest unit (100 of 1,001)"));
        assertTrue(new String(review.toCsv(), StandardCharsets.UTF_8).endsWith("r,1001,Seller 1001,1.5,KRW\r\n"));
        assertEquals(List.of(10, 100, 500, 500, 1), batches);
    }
}
