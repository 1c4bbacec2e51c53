package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Wire;

/** How transfers are named. A payee's key is the payee, and after a slash the currency, if the seal has one. */
public final class TransferNames {
    private static final Pattern LATER_PAYMENT = Pattern.compile("(?s)(.+)/payment-([2-9]|[1-9][0-9]{1,3})");
    private static final Pattern AFTER_PAYEE = Pattern.compile("/([A-Za-z0-9_]+)(/payment-[0-9]+)?");

    private TransferNames() {}

    /** From a transfer's reference. Null if it has none. */
    public static String currencyIn(String reference, String payee) {
        String[] names = reference.split("/", 4);
        boolean fits = names.length == 4 && names[3].startsWith(payee);
        Matcher rest = AFTER_PAYEE.matcher(fits ? names[3].substring(payee.length()) : "");
        return rest.matches() ? rest.group(1) : null;
    }

    /** Of a key that the plan's seal has. */
    static String currencyOf(String key, Plan plan) {
        return plan.hasCurrency() ? key.substring(key.lastIndexOf('/') + 1) : null;
    }

    static String payeeOf(String key, String currency) {
        return currency != null && key.endsWith("/" + currency) ? key.substring(0, key.lastIndexOf('/')) : key;
    }

    /** The payee's keys in the other currencies that a redone period has had. */
    static List<String> siblings(String key, String currency, JsonNode released) {
        List<String> keys = new ArrayList<>();
        for (JsonNode one : released.path("redone").asBoolean() ? released.path("currencies") : List.<JsonNode>of()) {
            keys.add(payeeOf(key, currency) + (one.asText().isEmpty() ? "" : "/" + one.asText()));
        }
        keys.remove(key);
        return keys;
    }

    static String referenceOf(String name, int payment) {
        return payment == 1 ? name : name + "/payment-" + payment;
    }

    /** The keys and payments that the end of a reference can stand for, because a payee may have any text. */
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

    /** Whatever their quotes and tables. */
    static boolean isSameColumn(String one, String other) {
        String noise = "(?U)[\\w$\"`]+\\.|[\"`\\s]";
        return one.replaceAll(noise, "").equalsIgnoreCase(other.replaceAll(noise, ""));
    }

    /** The run of the row in leasehold_job that has what the period's releases have noted. */
    static String releasedOf(String run) {
        return JobStore.releaseNoteOf(run);
    }
}
