package leasehold;

import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.annotation.Nullable;

/**
 * The payments of a finished period, which have been compared with its seal. Those of 0 are left out.
 *
 * @param seal store it with the approval
 * @param payments what a release sends. The totals, the payees and the file are those of these payments
 * @param negatives the negative amounts, which are never sent. Their payees owe you money
 */
public record SealedList(String period, String seal, List<Payment> payments, List<Payment> negatives) {
    /** What a spreadsheet leaves alone: a short number, or a text that begins with a letter and is no date or truth. */
    private static final Pattern PLAIN = Pattern.compile("(?isU)|[1-9][0-9]{0,10}|(?!(true|false"
            + "|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\\W*\\d.*)$)\\p{L}.*");

    /** The currency is null if the seal names none. */
    public record Payment(String reference, String payee, BigDecimal amount, @Nullable String currency) {}

    public long payees() {
        return payments.stream().map(Payment::payee).distinct().count();
    }

    /** By currency. If the seal names none, the only key is "amount". */
    public Map<String, BigDecimal> totals() {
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

    /** UTF-8 with a byte order mark, for Excel. A payee that a spreadsheet would change gets an apostrophe first. */
    public byte[] toCsv() {
        var text = new StringBuilder("\uFEFFreference,payee,amount,currency\r\n");
        payments.forEach(one -> text.append(Stream.of(one.reference, asText(one.payee), one.amount.toPlainString(),
                asText(Objects.toString(one.currency, ""))).map(SealedList::quote)
                .collect(Collectors.joining(",", "", "\r\n"))));
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }

    private static String groupOf(Payment payment) {
        return Objects.toString(payment.currency, "amount");
    }

    private static String asText(String cell) {
        return PLAIN.matcher(cell).matches() ? cell : "'" + cell;
    }

    private static String quote(String cell) {
        return cell.contains(",") || cell.contains("\"") ? '"' + cell.replace("\"", "\"\"") + '"' : cell;
    }
}
