package leasehold;

import java.math.BigDecimal;
import java.util.AbstractList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import leasehold.annotation.Nullable;
import leasehold.internal.job.seal.MinorUnits;
import leasehold.internal.money.Spreadsheet;
import leasehold.internal.text.Messages;

/**
 * The payments of a finished period, which have been compared with its seal. Those of 0 are left out.
 *
 * @param seal store it with the approval
 * @param payments all that the period owes, paid or not. The totals, the payees and the file are those of these
 * @param negatives the negative amounts, which are never sent. Their payees owe you money
 */
public record SealedList(String period, String seal, List<Payment> payments, List<Payment> negatives) {
    /** The currency is null if the seal names none. */
    public record Payment(String reference, String payee, BigDecimal amount, @Nullable String currency) {}

    /**
     * The payments also carry what is not sealed. A further component would break the record patterns of released
     * programs, and would make a list differ from the approved one while its transfers are sent.
     */
    private static final class ReviewedPayments extends AbstractList<Payment> {
        private final List<Payment> payments;
        private final @Nullable ReleasePreview preview;
        private final List<String> doubts;
        private final List<String> warnings;

        ReviewedPayments(List<Payment> payments, @Nullable ReleasePreview preview, List<String> doubts,
                List<String> warnings) {
            this.payments = payments;
            this.preview = preview;
            this.doubts = doubts;
            this.warnings = warnings;
        }

        @Override
        public Payment get(int index) {
            return payments.get(index);
        }

        @Override
        public int size() {
            return payments.size();
        }
    }

    public SealedList(String period, String seal, List<Payment> payments, List<Payment> negatives,
            @Nullable ReleasePreview preview, List<String> doubts, List<String> warnings) {
        this(period, seal, new ReviewedPayments(payments, preview, doubts, warnings), negatives);
    }

    /** What is paid already, and what would still leave. It is null unless a release has begun the period. */
    public @Nullable ReleasePreview preview() {
        return payments instanceof ReviewedPayments reviewed ? reviewed.preview : null;
    }

    /** Why the amounts may be wrong. Nothing is sent until an operator dismisses them. They stay here afterwards. */
    public List<String> doubts() {
        return payments instanceof ReviewedPayments reviewed ? reviewed.doubts : List.of();
    }

    /** What else the approver should know, such as that the input has changed since the seal. */
    public List<String> warnings() {
        return payments instanceof ReviewedPayments reviewed ? reviewed.warnings : List.of();
    }

    public long payees() {
        return payments.stream().map(Payment::payee).distinct().count();
    }

    /** By currency. If the seal names none, the only key is "amount". */
    public Map<String, BigDecimal> totals() {
        return totalsOf(payments);
    }

    static Map<String, BigDecimal> totalsOf(List<Payment> payments) {
        return payments.stream()
                .collect(Collectors.toMap(SealedList::groupOf, Payment::amount, BigDecimal::add, TreeMap::new));
    }

    /** That many of each currency. */
    public List<Payment> largest(int count) {
        return payments.stream().collect(Collectors.groupingBy(SealedList::groupOf, TreeMap::new, Collectors.toList()))
                .values().stream()
                .flatMap(group -> group.stream().sorted(Comparator.comparing(Payment::amount).reversed()).limit(count))
                .toList();
    }

    /**
     * The payments that no bank can make exactly, such as 9670.967 KRW. {@code send} gets them as they are.
     *
     * @throws IllegalStateException if the seal names no currency
     */
    public List<Payment> fractions() {
        if (payments.stream().anyMatch(payment -> payment.currency == null)) {
            throw new IllegalStateException(Messages.FRACTIONS_WITHOUT_CURRENCY.of());
        }
        return fractions("");
    }

    /** As {@link #fractions()}, with the ISO 4217 code for a seal that names no currency. */
    public List<Payment> fractions(String currency) {
        return payments.stream()
                .filter(payment -> MinorUnits.hasFraction(payment.amount, Objects.toString(payment.currency, currency)))
                .toList();
    }

    /** UTF-8 with a byte order mark, for Excel. A payee that a spreadsheet would change gets an apostrophe first. */
    public byte[] toCsv() {
        return Spreadsheet.toCsv("reference,payee,amount,currency", payments.stream().map(payment -> List.of(
                payment.reference,
                Spreadsheet.asText(payment.payee),
                payment.amount.toPlainString(),
                Spreadsheet.asText(Objects.toString(payment.currency, "")))));
    }

    private static String groupOf(Payment payment) {
        return Objects.toString(payment.currency, "amount");
    }
}
