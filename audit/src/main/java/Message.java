import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Header;

/** A message of an input topic, as its sender wrote it: by the schemas, and by nobody's parser but this one. */
final class Message {
    static final ObjectMapper JSON = JsonMapper.builder().enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION).build();
    private static final Pattern REASON = Pattern.compile("([{,]\\s*+\"reason\"\\s*+:\\s*+)\"(?:[^\"\\\\]++|\\\\.)*+\"", Pattern.DOTALL);

    /** The grant that a command, or one item of it, names. lease: of an item. */
    record Grant(String lease, String holder, long fence, String claimId, String token) {}

    String kind, command, subject, source, id; // null: it is no command
    Grant grant;
    List<Grant> items = List.of();
    boolean hasItems;
    List<String> resources = List.of();
    List<String> tables = List.of();
    boolean isWaiting;
    byte[] digest; // of key, value and headers

    static Message of(ConsumerRecord<byte[], byte[]> record) {
        Message message = new Message();
        Header[] headers = record.headers().toArray();
        message.digest = digest(record.key(), record.value(), Arrays.asList(headers));
        try {
            message.parse(record, headers);
        } catch (java.io.IOException | RuntimeException notACommand) {
            message.kind = message.command = message.subject = message.source = message.id = null;
        }
        return message;
    }

    private void parse(ConsumerRecord<byte[], byte[]> record, Header[] headers) throws java.io.IOException {
        JsonNode value = read(record.value() == null ? new byte[0] : record.value());
        JsonNode data;
        String type;
        String binaryType = header(headers, "ce_type");
        if (binaryType != null && !isStructured(headers)) {
            type = binaryType;
            subject = header(headers, "ce_subject");
            source = header(headers, "ce_source");
            id = header(headers, "ce_id");
            data = value;
        } else {
            type = text(value, "type");
            subject = text(value, "subject");
            source = text(value, "source");
            id = text(value, "id");
            data = dataOf(value);
        }
        int dot = type == null ? -1 : type.lastIndexOf('.');
        if (dot < 0) {
            return;
        }
        kind = type.substring(0, dot);
        command = type.substring(dot + 1);
        String holder = text(data, "holder");
        grant = grantOf(data, null, holder);
        if (data.path("items").isArray()) {
            hasItems = true;
            items = new ArrayList<>();
            for (JsonNode item : data.get("items")) {
                items.add(grantOf(item, text(item, "lease"), holder));
            }
        }
        resources = texts(data.path("resources"));
        tables = data.path("more").asBoolean() ? texts(data.path("tables")) : List.of();
        isWaiting = wholeNumber(data.path("wait_ms")) > 0;
    }

    /** Skips a schema registry's frame. Drops reasons, since a fail counts whatever its reason holds. */
    private static JsonNode read(byte[] bytes) throws java.io.IOException {
        int frame = bytes.length > 5 && bytes[0] == 0 ? 5 : 0;
        return JSON.reader().with(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
                .readTree(REASON.matcher(new String(bytes, frame, bytes.length - frame, StandardCharsets.UTF_8)).replaceAll("$1null"));
    }

    private static JsonNode dataOf(JsonNode event) {
        String encoded = text(event, "data_base64");
        try {
            return encoded == null ? event.path("data") : read(Base64.getDecoder().decode(encoded));
        } catch (java.io.IOException | IllegalArgumentException malformed) {
            return JSON.missingNode();
        }
    }

    /** 45000, 45000.0, 4.5e4 or "45000". */
    private static long wholeNumber(JsonNode node) {
        if (!node.isNumber() && !node.isTextual()) {
            return Fact.NONE;
        }
        try {
            return new BigDecimal(node.asText()).longValueExact();
        } catch (NumberFormatException | ArithmeticException malformed) {
            return Fact.NONE;
        }
    }

    /** The content type says so, whatever attributes a bridge on the way has put into headers as well. */
    private static boolean isStructured(Header[] headers) {
        for (Header header : headers) {
            if (header.key().equalsIgnoreCase("content-type") && header.value() != null) {
                return new String(header.value(), StandardCharsets.UTF_8).strip().toLowerCase(Locale.ROOT).startsWith("application/cloudevents");
            }
        }
        return false;
    }

    boolean mayWaitInLine() {
        return "start".equals(command) && isWaiting && subject != null && source != null && id != null;
    }

    private static Grant grantOf(JsonNode node, String lease, String holder) {
        return new Grant(lease, holder, wholeNumber(node.path("fence")),
                text(node, "claim_id"), text(node, "token"));
    }

    static String text(JsonNode node, String name) {
        JsonNode member = node.get(name);
        return member != null && member.isTextual() ? member.asText() : null;
    }

    private static List<String> texts(JsonNode array) {
        List<String> texts = new ArrayList<>();
        array.forEach(one -> texts.add(one.asText()));
        return texts;
    }

    static String header(Header[] headers, String name) {
        for (int i = headers.length - 1; i >= 0; i--) {
            if (headers[i].key().equals(name) && headers[i].value() != null) {
                return new String(headers[i].value(), StandardCharsets.UTF_8);
            }
        }
        return null;
    }

    /** 16 bytes that tell records apart; null and empty differ. */
    static byte[] digest(byte[] key, byte[] value, List<Header> headers) {
        try {
            MessageDigest digest = MessageDigest.getInstance("SHA-256");
            part(digest, key);
            part(digest, value);
            for (Header header : headers) {
                part(digest, header.key().getBytes(StandardCharsets.UTF_8));
                part(digest, header.value());
            }
            return Arrays.copyOf(digest.digest(), 16);
        } catch (java.security.NoSuchAlgorithmException never) {
            throw new IllegalStateException(never);
        }
    }

    private static void part(MessageDigest digest, byte[] bytes) {
        digest.update(ByteBuffer.allocate(4).putInt(bytes == null ? -1 : bytes.length).flip());
        if (bytes != null) {
            digest.update(bytes);
        }
    }
}
