package leasehold.internal.text;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An entry of the catalogue. {@link Messages} has all of them.
 *
 * @param code the code of its finding, or null for a plain phrase
 * @param template the text, with numbered holes such as {@code {0}}
 */
public record Message(String code, String template) {
    private static final Pattern HOLE = Pattern.compile("\\{(\\d)}");

    /** Fills the holes, and returns the text as people read it, with the code at its end. */
    public String of(Object... values) {
        return reason(values).toString();
    }

    /** Fills the holes, and keeps the code as a field. Use this wherever a program needs the code. */
    public Reason reason(Object... values) {
        String text = HOLE.matcher(template).replaceAll(hole -> {
            Object value = values[Integer.parseInt(hole.group(1))];
            return Matcher.quoteReplacement(textOf(value));
        });
        return new Reason(text, code);
    }

    /** A text shows only one code, so a finding that is quoted in another finding loses its own. */
    private String textOf(Object value) {
        String text = String.valueOf(value);
        return code == null ? text : Reason.parse(text).text();
    }
}
