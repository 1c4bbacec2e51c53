package leasehold.internal.link;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.cfg.JsonNodeFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.regex.Pattern;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Encoding and limits of commands. A message beyond them would become a dead letter and never get a result. */
public final class Wire {
    public static final int NAME_BYTES = 1200;
    public static final int REASON_CHARACTERS = 500;
    public static final int PAYLOAD_BYTES = 65536;
    public static final int ITEMS = 1000;
    // A payload or a list gets part of a message's 32 levels, 20,000 values and 256 KiB. The rest is for other fields.
    public static final int VALUES = 10000;
    private static final int DEPTH = 16;
    private static final int LIST_BYTES = 180000;
    private static final Pattern NOT_IN_NAMES = Pattern.compile("[\\p{Cc}\\p{Cs}]");
    private static final Pattern NOT_IN_TEXT = Pattern.compile("[\\x00\\p{Cs}]");
    private static final Pattern LONG_NUMBER = Pattern.compile("^.{65}|E[+-]?\\d{5}");

    public static final ObjectMapper JSON = JsonMapper.builder()
            .addModule(new Times())
            .addModule(Payloads.jackson3Trees())
            .addModules(ObjectMapper.findModules().stream()
                    .filter(module -> module.getClass().getName().matches(".*\\.(jsr310|jdk8|kotlin)\\..*")).toList())
            .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
            .disable(JsonNodeFeature.STRIP_TRAILING_BIGDECIMAL_ZEROES)
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
            .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
            .build();

    private Wire() {}

    public static ObjectNode object() {
        return JSON.createObjectNode();
    }

    public static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    public static byte[] encode(JsonNode value) {
        try {
            return JSON.writeValueAsBytes(value);
        } catch (JsonProcessingException error) {
            throw new IllegalArgumentException(error);
        }
    }

    public static String outcome(JsonNode result) {
        return result.path("outcome").asText();
    }

    public static String label(JsonNode record) {
        return record.path("kind").asText() + "/" + record.path("lease").asText();
    }

    public static ObjectNode credentials(JsonNode grant) {
        ObjectNode fields = object();
        List.of("fence", "claim_id", "token").forEach(name -> fields.set(name, grant.get(name)));
        return fields;
    }

    /** A grant as an element of {@code items}. */
    public static ObjectNode item(JsonNode grant) {
        return credentials(grant).set("lease", grant.get("lease"));
    }

    public static void flag(ObjectNode data, String name, boolean isSet) {
        if (isSet) {
            data.put(name, true);
        } else {
            data.remove(name);
        }
    }

    public static String checkName(String name, int limit) {
        if (name.isEmpty() || utf8(name).length > limit || NOT_IN_NAMES.matcher(name).find()) {
            throw new IllegalArgumentException(Messages.NAME_INVALID.of(new TextNode(name), limit));
        }
        return name;
    }

    public static long checkRange(String what, long value, long least, long most) {
        if (value < least || value > most) {
            throw new IllegalArgumentException(what + " must be " + least + " to " + most + ", not " + value);
        }
        return value;
    }

    /** An object with the payload under the given name, or an empty one if the payload is null. */
    public static ObjectNode payload(String name, JsonNode tree) {
        if (tree == null) {
            return object();
        }
        if (!tree.isObject() || countValues(tree, DEPTH) > VALUES || encode(tree).length > PAYLOAD_BYTES) {
            throw new IllegalArgumentException("a " + name + " must be a JSON object of at most " + PAYLOAD_BYTES
                    + " bytes and " + VALUES + " values");
        }
        checkValues(tree);
        return object().set(name, tree);
    }

    private static void checkValues(JsonNode value) {
        if (value.isTextual()) {
            checkText(value.textValue());
        } else if (value.isNumber() && LONG_NUMBER.matcher(value.asText()).find()) {
            throw new IllegalArgumentException(
                    "a number in a payload or result may have at most 64 characters, with 4 digits of exponent");
        }
        value.fieldNames().forEachRemaining(Wire::checkText);
        value.forEach(Wire::checkValues);
    }

    private static void checkText(String text) {
        if (NOT_IN_TEXT.matcher(text).find()) {
            throw new IllegalArgumentException("a payload or result must not contain NUL or half a surrogate pair");
        }
    }

    public static String reason(String text, int length) {
        String body = Reason.parse(text).text();
        String code = text.substring(body.length());
        int most = Math.min(Math.max(0, length - code.length()), body.codePointCount(0, body.length()));
        String line = NOT_IN_NAMES.matcher(body.substring(0, body.offsetByCodePoints(0, most)) + code).replaceAll(" ")
                .strip();
        return line.isEmpty() ? "no reason given" : line;
    }

    public static ObjectNode failure(String reason, boolean retry) {
        return object().put("reason", reason(Objects.toString(reason, ""), REASON_CHARACTERS)).put("retry", retry);
    }

    /** Passes on the elements in parts that fit a message and name no lease twice. */
    public static <T> void split(
            Iterable<T> all, int limit, Function<T, JsonNode> toJson, BiConsumer<List<T>, ArrayNode> to) {
        List<T> part = new ArrayList<>();
        Map<JsonNode, JsonNode> values = new LinkedHashMap<>();
        int bytes = 0;
        int count = 0;
        for (T element : all) {
            JsonNode value = toJson.apply(element);
            JsonNode name = value.isObject() ? value.get("lease") : value;
            int moreBytes = encode(value).length + 1;
            int more = countValues(value, DEPTH + 1);
            boolean isFull = part.size() == limit || bytes + moreBytes > LIST_BYTES || count + more > VALUES;
            if (!part.isEmpty() && (isFull || values.containsKey(name))) {
                to.accept(part, JSON.createArrayNode().addAll(values.values()));
                part = new ArrayList<>();
                values.clear();
                bytes = 0;
                count = 0;
            }
            part.add(element);
            values.put(name, value);
            bytes += moreBytes;
            count += more;
        }
        if (!part.isEmpty()) {
            to.accept(part, JSON.createArrayNode().addAll(values.values()));
        }
    }

    private static int countValues(JsonNode value, int depth) {
        if (depth == 0 && value.isContainerNode()) {
            throw new IllegalArgumentException("a payload or result may have at most " + DEPTH + " levels");
        }
        int count = 1;
        for (JsonNode part : value) {
            count += countValues(part, depth - 1);
        }
        return count;
    }
}
