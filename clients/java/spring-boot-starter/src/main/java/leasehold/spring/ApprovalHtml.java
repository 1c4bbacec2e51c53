package leasehold.spring;

import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import leasehold.SealedList;
import leasehold.internal.money.Review;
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
            <title>%1$s</title>
            <style>
              :root { color-scheme: light dark; font-family: system-ui, sans-serif; line-height: 1.4; }
              body { max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
              h1 { font-size: 1.5rem; }
              h2 { font-size: 1.1rem; margin: 1.5rem 0 0.3rem; }
              table { border-collapse: collapse; font-variant-numeric: tabular-nums; }
              th, td { padding: 0.3rem 0.7rem; text-align: left; border-bottom: 1px solid #8886; }
              .totals, .payments { overflow-x: auto; }
              .totals tr > *, .payments tr > :last-child { text-align: right; white-space: nowrap; }
              .alert { border: 1px solid #d33; background: #d331; margin: 1rem 0; padding: 0.7rem; }
              #periods a { display: inline-block; margin-right: 1rem; }
              #approve { font: inherit; padding: 0.5rem 1rem; }
            </style>
            </head>
            <body>
            <h1>%1$s</h1>""";
    private static final String DOUBTS = """
            <div id="doubts" class="alert">The amounts may be wrong. Even if you approve them, nothing is sent unless an
            operator has dismissed these doubts. <code>leasectl stuck</code> says how.""";
    private static final String WARNINGS = """
            <div id="warnings" class="alert">The period has warnings. After a late change, its release may wait for an
            operator even if you approve it. <code>leasectl stuck</code> says what to do.""";
    private static final String TOTAL = """
            <p>The period pays <strong id="total">%s</strong>. Payees: <strong id="payees">%s</strong>.
            <a id="download" href="%s">Download the list</a></p>""";
    private static final String HIDDEN_FIELD = "<input type=\"hidden\" name=\"%s\" value=\"%s\">";

    private final StringBuilder html = new StringBuilder();

    ApprovalHtml(String title) {
        add(HEAD, title);
    }

    /** The link has no path, so it is right behind any proxy. */
    static String linkTo(String period) {
        return "?period=" + UriUtils.encode(period, StandardCharsets.UTF_8);
    }

    ApprovalHtml periods(Map<String, Boolean> approvalByPeriod) {
        add("<p id=\"periods\">");
        approvalByPeriod.forEach((period, isApproved) ->
                add("<a href=\"%s\">%s%s</a>", linkTo(period), period, isApproved ? " (approved)" : ""));
        add("</p>");
        return this;
    }

    ApprovalHtml error(String text) {
        add("<p id=\"error\" class=\"alert\" role=\"alert\">%s</p>", text);
        return this;
    }

    void paragraph(String text) {
        add("<p>%s</p>", text);
    }

    /** The approver is null unless the list is approved. */
    void summary(SealedList list, Review review, String approver) {
        alert(DOUBTS, list.doubts());
        alert(WARNINGS, list.warnings());
        add(TOTAL, review.total(), review.payees(), linkTo(list.period()) + "&download=" + list.seal());
        if (approver != null) {
            add("<p id=\"approval\">Approved by %s.</p>", approver);
        }
        if (approver != null || list.preview() != null) {
            add("<p>Not sent yet: <strong id=\"unsent\">%s</strong></p>", review.unsent());
        }
        if (list.preview() != null && !list.preview().stopped().isEmpty()) {
            paragraph("The refused or returned payments below are unpaid too.");
        }
        if (approver == null && list.preview() != null) {
            paragraph("The period has been released before.");
        }
        if (approver != null && list.preview() == null) {
            add("<p>Its release has not begun. If that lasts, ask an operator to run <code>leasectl stuck</code>.</p>");
        }
    }

    void table(String style, Review.Table table) {
        add("<h2>%s</h2><div class=\"%s\"><table><thead><tr>", table.title(), style);
        table.headings().forEach(heading -> add("<th scope=\"col\">%s</th>", heading));
        add("</tr></thead><tbody>");
        for (List<String> row : table.rows()) {
            add("<tr>");
            row.forEach(cell -> add("<td>%s</td>", cell));
            add("</tr>");
        }
        add("</tbody></table></div>");
    }

    void form(SealedList list, Map<String, String> tokens) {
        add("<form method=\"post\" action=\"%s\">", linkTo(list.period()));
        tokens.forEach((name, token) -> add(HIDDEN_FIELD, name, token));
        add(HIDDEN_FIELD, "seal", list.seal());
        add("<p><input id=\"approve\" type=\"submit\" value=\"Approve these amounts\"></p></form>");
    }

    void send(HttpServletResponse response, HttpStatus status) throws IOException {
        add("</body></html>");
        response.setStatus(status.value());
        response.setContentType("text/html;charset=UTF-8");
        response.setHeader("Content-Security-Policy", POLICY);
        response.getOutputStream().write(html.toString().getBytes(StandardCharsets.UTF_8));
    }

    private void alert(String opening, List<String> texts) {
        if (!texts.isEmpty()) {
            add(opening + "<ul>");
            texts.forEach(text -> add("<li>%s</li>", text));
            add("</ul></div>");
        }
    }

    private void add(String markup, String... values) {
        Object[] escaped = Stream.of(values).map(value -> HtmlUtils.htmlEscape(value, "UTF-8")).toArray();
        html.append(markup.formatted(escaped)).append('\n');
    }
}
