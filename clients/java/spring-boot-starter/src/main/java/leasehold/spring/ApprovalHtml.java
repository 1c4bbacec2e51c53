package leasehold.spring;

import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import leasehold.internal.money.PageRules;
import leasehold.internal.money.PageTables.Cell;
import leasehold.internal.money.PageTables.Table;
import leasehold.internal.money.Review;
import leasehold.internal.money.Rule;
import org.springframework.http.HttpStatus;
import org.springframework.web.util.HtmlUtils;
import org.springframework.web.util.UriUtils;

/** Writes an approval page from top to bottom, without a template engine. {@link #add} escapes every value. */
final class ApprovalHtml {
    private static final String POLICY = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";
    private static final String HEAD = """
            <!DOCTYPE html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>%s</title>
            <style>
            :root { color-scheme: light dark; font-family: system-ui, sans-serif; }
            body { margin: 2rem auto; padding: 0 1rem; }
            h1 { font-size: 1.5rem; }""";
    private static final String TOTAL = """
            <p>The period's total is <strong id="total">%s</strong>. Payments: <strong id="payees">%s</strong>.
            <a id="download" href="%s">Download the list</a></p>""";
    private static final String SEARCH = """
            </select>
            <input name="payee" aria-label="One payee's id" placeholder="One payee's id">
            <input id="show" type="submit" value="Show"></form>""";
    private static final String HIDDEN_FIELD = "<input type=\"hidden\" name=\"%s\" value=\"%s\">";

    private final StringBuilder html = new StringBuilder();

    ApprovalHtml(String title) {
        add(HEAD, title);
        html.append(PageRules.STYLE);
        add("</style></head><body class=\"payouts\"><h1>%s</h1>\n", title);
    }

    /** The link has no path, so it is right behind any proxy. */
    static String linkTo(String period) {
        return "?period=" + encode(period);
    }

    /** Adds nothing if the text is null. */
    ApprovalHtml error(String text) {
        if (text != null) {
            add("<p id=\"error\" role=\"alert\">%s</p>\n", text);
        }
        return this;
    }

    void period(Review review, Review.View view) {
        add("<p id=\"state\" class=\"%s\">%s</p>\n", view.state().name(), view.state().text());
        if (review.earlier != null) {
            add("<p><a id=\"earlier\" href=\"%s\">Open %s</a></p>\n", linkTo(review.earlier), review.earlier);
        }
        view.notes().forEach(note -> add("<p class=\"note %s\">%s</p>\n", note.name(), note.text()));
        if (!view.reasons().isEmpty()) {
            add("<div id=\"reasons\">For the operator:<ul>");
            view.reasons().forEach(reason -> add("<li>%s</li>\n", reason));
            add("</ul></div>");
        }
        if (!view.total().isEmpty()) {
            add(TOTAL, view.total(), view.payments(), linkTo(review.period) + "&download=" + review.seal);
        }
        if (!review.periods.names().isEmpty()) {
            search(review);
        }
        view.tables().forEach(table -> table(table, review.period));
    }

    void form(Review review, Review.View view, Map<String, String> tokens) {
        add("<form method=\"post\" action=\"%s\">", linkTo(review.period));
        tokens.forEach((name, token) -> add(HIDDEN_FIELD, name, token));
        add(HIDDEN_FIELD, "seal", review.seal);
        add(HIDDEN_FIELD, "accounts", view.accounts());
        for (Rule action : view.actions()) {
            add("<input id=\"%1$s\" name=\"%1$s\" type=\"submit\" value=\"%2$s\">\n", action.name(), action.text());
        }
        add("</form>");
    }

    void send(HttpServletResponse response, HttpStatus status) throws IOException {
        add("</body></html>");
        response.setStatus(status.value());
        response.setContentType("text/html;charset=UTF-8");
        response.setHeader("Content-Security-Policy", POLICY);
        response.getOutputStream().write(html.toString().getBytes(StandardCharsets.UTF_8));
    }

    private void search(Review review) {
        add("<form id=\"find\" method=\"get\"><select name=\"period\" aria-label=\"Period\">");
        List<String> periods = review.periods.names();
        for (int index = periods.size() - 1; index >= 0; index--) {
            String period = periods.get(index);
            add("<option value=\"%1$s\"%2$s>%1$s (%3$s)</option>\n", period,
                    period.equals(review.period) ? " selected" : "", review.periods.labelOf(period).text());
        }
        add(SEARCH);
    }

    private void table(Table table, String period) {
        add("<section id=\"table-%s\"><h2>%s</h2><table><thead><tr>", table.name(), table.title());
        table.rows().get(0).forEach(cell -> add("<th scope=\"col\" class=\"%s\">%s</th>", cell.type(), cell.heading()));
        add("</tr></thead><tbody>");
        for (List<Cell> row : table.rows()) {
            add("<tr>");
            row.forEach(cell -> cell(cell, period));
            add("</tr>\n");
        }
        add("</tbody></table></section>");
    }

    private void cell(Cell cell, String period) {
        add("<td class=\"%s\" data-heading=\"%s\">", cell.type(), cell.heading());
        if (cell.type().equals("payee")) {
            String link = linkTo(period) + "&payee=" + encode(cell.text());
            add("<a href=\"%s\">%s</a> %s</td>", link, cell.text(), cell.name());
        } else {
            add("%s</td>", cell.text());
        }
    }

    private static String encode(String value) {
        return UriUtils.encode(value, StandardCharsets.UTF_8);
    }

    private void add(String markup, String... values) {
        Object[] escaped = Stream.of(values).map(value -> HtmlUtils.htmlEscape(value, "UTF-8")).toArray();
        html.append(markup.formatted(escaped));
    }
}
