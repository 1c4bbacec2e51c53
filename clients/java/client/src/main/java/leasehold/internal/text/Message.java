package leasehold.internal.text;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A text of the catalogue, and the code at its end. {@link Say} has the texts.
 *
 * @param code null if it has none
 */
public record Message(String code, String template) {
    private static final Pattern ENDING = Pattern.compile(" \\[([a-z_]+)]\\z");
    private static final Pattern HOLE = Pattern.compile("\\{(\\d)}");

    /** A value may be another message, which then gives up its code for this one's. */
    public String of(Object... values) {
        String text = HOLE.matcher(template).replaceAll(hole -> {
            String value = String.valueOf(values[Integer.parseInt(hole.group(1))]);
            return Matcher.quoteReplacement(code == null ? value : withoutCode(value));
        });
        return code == null ? text : text + " [" + code + "]";
    }

    /** Null if the text is null, or has no code. */
    public static String codeOf(String text) {
        Matcher ending = ENDING.matcher(text == null ? "" : text);
        return ending.find() ? ending.group(1) : null;
    }

    public static String withoutCode(String text) {
        return ENDING.matcher(text).replaceFirst("");
    }

    /** Keeps the code at the end. */
    public static String extend(String text, String more) {
        String body = withoutCode(text);
        return body + more + text.substring(body.length());
    }
}
