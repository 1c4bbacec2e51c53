package leasehold.internal.files;

import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.internal.text.Entities;

/** The ways in which a text can escape a name. The rules are in tests/clients/rules/mentions.txt. */
final class Encodings {
    private record Encoding(char sign, Pattern escape, Function<MatchResult, String> meaning) {
        String decode(String text) {
            if (text.indexOf(sign) < 0) {
                return text;
            }
            return escape.matcher(text).replaceAll(meaning.andThen(Matcher::quoteReplacement));
        }
    }

    /** JSON within JSON has more backslashes. */
    private static final Encoding JSON = new Encoding('\\',
            Pattern.compile("\\\\++(?:u(\\p{XDigit}{4})|([/\"])|[nrt])"),
            Encodings::jsonCharacter);
    private static final Encoding HTML = new Encoding('&',
            Pattern.compile("&(?:#[xX]0*(\\p{XDigit}{1,7});?|#0*(\\d{1,8});?|([^\\t\\n\\f <&#;]{1,32};?))"),
            Encodings::htmlCharacter);
    private static final Encoding URL = new Encoding('%', Pattern.compile("(?:%\\p{XDigit}{2})++"),
            escapes -> urlCharacters(escapes.group()));

    private Encodings() {}

    /**
     * Returns the text, and what it becomes after each step of decoding. HTML can be escaped twice or have JSON in an
     * attribute, and a URL can be a parameter of another URL.
     */
    static List<String> readings(String value) {
        List<String> readings = new ArrayList<>(List.of(value));
        String text = value;
        for (Encoding encoding : List.of(JSON, HTML, HTML, JSON, URL, URL)) {
            String decoded = encoding.decode(text);
            if (!decoded.equals(text)) {
                readings.add(decoded);
            }
            text = decoded;
        }
        return readings;
    }

    static String fromUrl(String text) {
        return URL.decode(text);
    }

    private static String jsonCharacter(MatchResult escape) {
        String code = escape.group(1);
        if (code != null) {
            return Character.toString(Integer.parseInt(code, 16));
        }
        return Objects.requireNonNullElse(escape.group(2), " ");
    }

    private static String htmlCharacter(MatchResult escape) {
        String hexadecimal = escape.group(1);
        if (hexadecimal != null) {
            return character(Integer.parseInt(hexadecimal, 16));
        }
        String decimal = escape.group(2);
        if (decimal != null) {
            return character(Integer.parseInt(decimal));
        }
        return entity(escape.group(3));
    }

    /** Older Korean sites encode their URLs in EUC-KR. Escapes that are neither that nor UTF-8 stay. */
    private static String urlCharacters(String escapes) {
        byte[] bytes = HexFormat.of().parseHex(escapes.replace("%", ""));
        return Stream.of("UTF-8", "EUC-KR").filter(Charset::isSupported)
                .map(name -> new String(bytes, Charset.forName(name))).filter(text -> !text.contains("\ufffd"))
                .findFirst().orElse(escapes);
    }

    /** HTML reads the numbers of the second range of control characters as Windows does. */
    private static String character(int code) {
        if (code >= 0x80 && code <= 0x9f) {
            return new String(new byte[] {(byte) code}, Charset.forName("windows-1252"));
        }
        return Character.isValidCodePoint(code) ? Character.toString(code) : "\ufffd";
    }

    /** Some names need no semicolon, so the longest that is known counts. */
    private static String entity(String name) {
        for (int end = name.length(); end > 1; end--) {
            String meaning = Entities.MEANINGS.get(name.substring(0, end));
            if (meaning != null) {
                return meaning + name.substring(end);
            }
        }
        return "&" + name;
    }
}
