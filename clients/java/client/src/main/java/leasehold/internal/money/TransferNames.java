package leasehold.internal.money;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.internal.basis.Digests;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.ReleaseNote;
import leasehold.internal.link.Wire;

/**
 * Makes and reads the names of transfers. A <i>key</i> is the payee, followed by a slash and the currency if the seal
 * has one. A transfer's <i>name</i> is {@code kind/job/period/key}. A payment's <i>reference</i> is that name, followed
 * by {@code /payment-2} for the payment after a return, and so on.
 */
public final class TransferNames {
    private static final Pattern LATER_PAYMENT = Pattern.compile("(?s)(.+)/payment-([2-9]|[1-9][0-9]{1,3})");
    private static final Pattern AFTER_PAYEE = Pattern.compile("/([A-Za-z0-9_]+)(/payment-[0-9]+)?");

    private TransferNames() {}

    /** The pieces of a name or a reference. The key of a reference may still end with the payment's number. */
    public record Name(String kind, String job, String period, String key) {
        /** Returns null if the text has too few pieces. */
        public static Name parse(String text) {
            String[] pieces = text.split("/", 4);
            return pieces.length == 4 ? new Name(pieces[0], pieces[1], pieces[2], pieces[3]) : null;
        }

        /** Returns the run of the sealed period. */
        String run() {
            return kind + "/" + job + "/" + period;
        }
    }

    /** Returns the currency in a payment's reference, or null if it has none. */
    public static String currencyIn(String reference, String payee) {
        Name name = Name.parse(reference);
        if (name == null || !name.key.startsWith(payee)) {
            return null;
        }
        Matcher rest = AFTER_PAYEE.matcher(name.key.substring(payee.length()));
        return rest.matches() ? rest.group(1) : null;
    }

    /** The currency is null or empty if the seal names none. */
    public static String keyOf(String payee, String currency) {
        return currency == null || currency.isEmpty() ? payee : payee + "/" + currency;
    }

    /** Returns the currency in a key of the plan's seal, or null if that seal has no currencies. */
    static String currencyOf(String key, Plan plan) {
        return plan.hasCurrency() ? key.substring(key.lastIndexOf('/') + 1) : null;
    }

    /** Returns the currency of a key that any release of the period has had, or null. */
    static String releasedCurrencyOf(String key, ReleaseNote note) {
        return note.currencies().stream()
                .filter(code -> !code.equals(ReleaseNote.NO_CURRENCY) && key.endsWith("/" + code))
                .findFirst().orElse(null);
    }

    static String payeeOf(String key, String currency) {
        return currency != null && key.endsWith("/" + currency) ? key.substring(0, key.lastIndexOf('/')) : key;
    }

    /** Returns the currency of one of the payee's keys, or null. A record that leasectl has written may lack it. */
    static String currencyAfter(String key, String payee) {
        return key.equals(payee) ? null : key.substring(payee.length() + 1);
    }

    static String describeAmount(String amount, String currency) {
        return currency == null ? amount : amount + " " + currency;
    }

    /** Returns the payee's keys in the other currencies that a redone period has had. */
    static List<String> keysInOtherCurrencies(String key, String currency, ReleaseNote note) {
        if (!note.isRedone()) {
            return List.of();
        }
        String payee = payeeOf(key, currency);
        List<String> keys = new ArrayList<>();
        for (String other : note.currencies()) {
            keys.add(other.equals(ReleaseNote.NO_CURRENCY) ? payee : payee + "/" + other);
        }
        keys.remove(key);
        return keys;
    }

    /** Returns the idempotency key. It has the form of a random UUID, which some banks require. */
    static String idempotencyKeyOf(String reference, int keyNumber) {
        String hex = Digests.hash(keyNumber + " " + reference);
        char version = '4';
        char variant = "89ab".charAt(Character.digit(hex.charAt(16), 16) % 4);
        return String.join("-", hex.substring(0, 8), hex.substring(8, 12), version + hex.substring(13, 16),
                variant + hex.substring(17, 20), hex.substring(20, 32));
    }

    static String referenceOf(String name, int payment) {
        return payment == 1 ? name : name + "/payment-" + payment;
    }

    /**
     * Returns each key, with its payment's number, that the end of a reference can stand for. There can be two, because
     * a payee's own text may end like {@code /payment-2}.
     */
    static Map<String, Integer> readingsOf(String key) {
        Map<String, Integer> readings = new LinkedHashMap<>(Map.of(key, 1));
        Matcher later = LATER_PAYMENT.matcher(key);
        if (later.matches()) {
            readings.put(later.group(1), Integer.valueOf(later.group(2)));
        }
        return readings;
    }

    static ObjectNode payloadOf(String amount, String seal, String currency) {
        ObjectNode payload = Wire.object().put("amount", isZero(amount) ? "0" : amount).put("seal", seal);
        return currency == null ? payload : payload.put("currency", currency);
    }

    static boolean isZero(String amount) {
        return new BigDecimal(amount).signum() == 0;
    }

    /** Compares two columns, ignoring their case, quotes and tables. */
    static boolean isSameColumn(String one, String other) {
        String noise = "(?U)[\\w$\"`]+\\.|[\"`\\s]";
        return one.replaceAll(noise, "").equalsIgnoreCase(other.replaceAll(noise, ""));
    }
}
