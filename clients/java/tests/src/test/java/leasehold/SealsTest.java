package leasehold;

import static leasehold.Refusals.assertContains;
import static leasehold.RuleTables.each;
import static leasehold.RuleTables.rows;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.internal.job.seal.SealFaults;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Every row of seals.txt. tests/clients/money/test_seals_on_servers.py runs it on the servers. */
class SealsTest {
    /** The marks of the rows that are not for this server. */
    private static final List<String> LACKS =
            words(Objects.toString(System.getenv("PAYROLL_LACKS"), "lenient float"));
    /** Selects the rows to run, by a part of their result. */
    private static final Pattern RESULTS = Pattern.compile(Objects.toString(System.getenv("PAYROLL_RESULTS"), ""));
    private static final String[] PER_CURRENCY = {"per", "currency"};

    @TestFactory
    Stream<DynamicTest> seals() {
        var selected = rows("seals", 4).stream()
                .filter(row -> !LACKS.contains(words(row.get(3)).get(0)))
                .filter(row -> RESULTS.matcher(row.get(3)).find());
        return each(selected, row -> {
            try (var payroll = new Payroll()) {
                if (row.get(3).startsWith("float ")) {
                    payroll.query("ALTER TABLE payout MODIFY amount float");
                }
                payroll.seal(row.get(2), row.get(0), words(row.get(1)).toArray(String[]::new));
                String outcome = payroll.release();
                String result = row.get(3).replaceFirst("^(lenient|filter|float) ", "");
                boolean isRefused = result.startsWith("refused ");
                assertTrue(outcome.contains(isRefused ? result.replace("refused ", "") : "FINISHED"), outcome);
                assertEquals(isRefused ? "" : result, payroll.send());
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> redos() {
        return each("seals", 5, row -> {
            try (var payroll = new Payroll()) {
                boolean isPlain = row.get(1).startsWith("plain ");
                payroll.seal(row.get(1).replace("plain ", ""), "amount", isPlain ? new String[0] : PER_CURRENCY);
                payroll.release();
                payroll.send();
                payroll.startOver();
                payroll.seal(row.get(2), "amount", PER_CURRENCY);
                assertEquals(List.of("FINISHED", row.get(3)), List.of(payroll.release(), payroll.send()));
                assertEquals(Long.parseLong(row.get(4)),
                        payroll.backend.decisions.rows.values().stream().filter(one -> "refused".equals(one.code))
                                .count());
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> cells() {
        return each(rows("seals", 3).stream().filter(row -> row.get(0).equals("cell")), row -> {
            var payment = new SealedList.Payment("r", row.get(1), new BigDecimal("1.50"), null);
            assertEquals("\uFEFFreference,payee,amount,currency\r\nr," + row.get(2) + ",1.50,\r\n",
                    new String(new SealedList("", "", List.of(payment), List.of()).toCsv(), StandardCharsets.UTF_8));
        });
    }

    @TestFactory
    Stream<DynamicTest> fractions() {
        return each(rows("seals", 3).stream().filter(row -> row.get(0).equals("unit")), row -> {
            List<String> amounts = words(row.get(2));
            List<String> fractions = amounts.subList(1, amounts.size());
            for (String code : words(row.get(1))) {
                assertEquals(listOf(fractions, code).payments(), listOf(amounts, code).fractions());
                assertEquals(listOf(fractions, null).payments(), listOf(amounts, null).fractions(code));
            }
            assertThrows(IllegalStateException.class, () -> listOf(amounts, null).fractions());
        });
    }

    private static SealedList listOf(List<String> amounts, String currency) {
        List<SealedList.Payment> payments = amounts.stream()
                .map(amount -> new SealedList.Payment("r", "ann", new BigDecimal(amount), currency)).toList();
        return new SealedList("", "", payments, List.of());
    }

    @Test
    void aSealedListHasTotalsForEachCurrencyAndIsChecked() {
        try (var payroll = new Payroll()) {
            assertTrue(payroll.job().sealedList().isEmpty());
            String seal = payroll.seal("ann 5; ann 7; ann 3 currency=USD; bo 20; cy 0; di 1", "SUM(amount)",
                    PER_CURRENCY);
            SealedList list = payroll.job().sealedList().orElseThrow();
            assertEquals(List.of(seal, 3L, "{KRW=33.00, USD=3.00}"),
                    List.of(list.seal(), list.payees(), list.totals().toString()));
            assertEquals(List.of("bo KRW", "ann KRW", "ann USD"),
                    list.largest(2).stream().map(one -> one.payee() + " " + one.currency()).toList());
            payroll.release();
            payroll.send();
            assertEquals(payroll.bank.stream().map(Transfer::reference).sorted().toList(),
                    list.payments().stream().map(SealedList.Payment::reference).toList());
            assertEquals(list.totals(), payroll.client.job("send", Payroll.JUNE).result().orElseThrow().totals());
            payroll.query("UPDATE payout SET currency = 'EUR' WHERE payee = 'bo'");
            assertThrows(UnsendableException.class, () -> payroll.job().sealedList());
        }
    }

    @Test
    void aSealedListAddsUpToWhatTheBankPays() {
        try (var payroll = new Payroll()) {
            payroll.seal("ann 5; ann -7; bo 20; di 1", "SUM(amount)", PER_CURRENCY);
            SealedList list = payroll.job().sealedList().orElseThrow();
            payroll.release();
            payroll.send();
            BigDecimal paid = payroll.bank.stream().map(Transfer::amount).reduce(BigDecimal.ZERO, BigDecimal::add);
            assertEquals(List.of(2L, "{KRW=21.00}", "21.00"),
                    List.of(list.payees(), list.totals().toString(), paid.toString()));
            assertEquals(List.of("ann -2.00"),
                    list.negatives().stream().map(one -> one.payee() + " " + one.amount()).toList());
        }
    }

    @Test
    void currenciesAreThoseOfTheTable() {
        assertEquals(List.of(codesOf("code"), codesOf("word")),
                List.of(words(SealFaults.CURRENCIES), words(SealFaults.AMBIGUOUS_CURRENCIES)));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', value = {"LEFT(payee, 0) | without a payee", "REPEAT(payee, 67) | unusable payee"})
    void aPayeeThatIsEmptyOrTooLongIsRefused(String payee, String refusal) {
        try (var payroll = new Payroll()) {
            payroll.job().seal(payee, "amount").execute(payroll::pay);
            assertContains(refusal, payroll.release());
        }
    }

    @Test
    void aCurrencyDoesNotHideTheSpaceAfterAPayee() {
        try (var payroll = new Payroll()) {
            payroll.seal("ann· 1", "amount", PER_CURRENCY);
            assertContains("unusable payee", payroll.release());
        }
    }

    @Test
    void aColumnWithTooManyValuesIsNoCurrency() {
        try (var payroll = new Payroll()) {
            String rows = "INSERT INTO payout SELECT '2026-06', 'ann', 1, 0, x, NULL FROM SYSTEM_RANGE(1, 51)";
            payroll.job().seal("payee", "amount").currency("currency")
                    .execute(job -> job.step("pay", () -> Payroll.execute(job, rows)));
            assertContains("more than 50 currencies", payroll.release());
        }
    }

    private static List<String> codesOf(String kind) {
        return rows("seals", 2).stream().filter(row -> row.get(0).equals(kind))
                .flatMap(row -> words(row.get(1)).stream()).toList();
    }

    @Test
    void convertedCurrenciesAreAddedUpIfTheirColumnIsExempt() {
        try (var payroll = new Payroll()) {
            payroll.earn("ann 1300; ann 1 currency=USD");
            payroll.job().seal("payee", "SUM(amount)").exempt("payout.currency").execute(payroll::pay);
            assertEquals(List.of("FINISHED", "ann=1301"), List.of(payroll.release(), payroll.send()));
        }
    }
}
