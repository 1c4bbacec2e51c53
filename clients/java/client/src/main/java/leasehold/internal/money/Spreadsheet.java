package leasehold.internal.money;

import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Writes CSV whose text a spreadsheet neither changes nor runs. rules/approvals.txt has the rules for names. */
public final class Spreadsheet {
    /** What a spreadsheet leaves alone: a short number, or a text that begins with a letter and is no date or truth. */
    private static final Pattern PLAIN = Pattern.compile("(?isU)|[1-9][0-9]{0,10}|(?!(true|false"
            + "|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\\W*\\d.*)$)\\p{L}.*");
    private static final Pattern LEGAL_FORM = Pattern.compile("\\(\\p{L}+\\)|[㈜㈱]");
    private static final Pattern CONTROL = Pattern.compile("\\p{Cc}");
    private static final Pattern BEFORE_FORMULA = Pattern.compile(";(?=[ \"]*[=+@-])");

    private Spreadsheet() {}

    /** Without the byte order mark, Excel would not read the file as UTF-8. */
    public static byte[] toCsv(String headings, Stream<List<String>> rows) {
        var text = new StringBuilder("\uFEFF" + headings + "\r\n");
        rows.map(Spreadsheet::toLine).forEachOrdered(text::append);
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }

    static String toLine(List<String> cells) {
        return cells.stream().map(Spreadsheet::quote).collect(Collectors.joining(",", "", "\r\n"));
    }

    public static String asText(String cell) {
        return PLAIN.matcher(cell).matches() ? cell : "'" + cell;
    }

    /** A name is only for reading, so it is put on one line, and its Hangul is composed. */
    public static String asName(String name) {
        String line = CONTROL.matcher(Normalizer.normalize(name, Normalizer.Form.NFC)).replaceAll(" ");
        return withoutInnerFormula(LEGAL_FORM.matcher(line).lookingAt() ? line : asText(line));
    }

    /** In many countries, Excel begins a new cell at each semicolon. */
    static String withoutInnerFormula(String cell) {
        return BEFORE_FORMULA.matcher(cell).replaceAll(";'");
    }

    private static String quote(String cell) {
        return cell.contains(",") || cell.contains("\"") ? '"' + cell.replace("\"", "\"\"") + '"' : cell;
    }
}
