package leasehold.internal.job.seal;

import java.math.BigDecimal;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.internal.text.Messages;

/** The least balance that a period pays in each currency. The only key is empty if the seal names no currency. */
public record Minimums(Map<String, BigDecimal> byCurrency) {
    public static final Minimums ZERO = new Minimums(Map.of());

    private static final Pattern FORM = Pattern.compile("([0-9]+(?:\\.[0-9]+)?)(?: +(\\w+))?");

    /** Checks a seal's option {@code minimum}, whose texts are like {@code 1000} or {@code 10 USD}. */
    public static Minimums of(List<String> texts, boolean hasCurrency) {
        if (texts.equals(List.of("0"))) {
            return ZERO;
        }
        Map<String, BigDecimal> byCurrency = new HashMap<>();
        for (String text : texts) {
            Matcher minimum = FORM.matcher(text.strip());
            if (!minimum.matches() || hasCurrency != (minimum.group(2) != null)) {
                throw new IllegalArgumentException(Messages.MINIMUM_INVALID.of());
            }
            byCurrency.put(hasCurrency ? minimum.group(2) : "", new BigDecimal(minimum.group(1)));
        }
        boolean repeatsCurrency = byCurrency.size() < texts.size();
        if (texts.isEmpty() || repeatsCurrency) {
            throw new IllegalArgumentException(Messages.MINIMUM_INVALID.of());
        }
        return new Minimums(byCurrency);
    }

    public BigDecimal ofCurrency(String currency) {
        return byCurrency.getOrDefault(currency, BigDecimal.ZERO);
    }
}
