package leasehold.spring;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import leasehold.SealedList;
import leasehold.UnsendableException;
import leasehold.internal.link.Link;
import leasehold.internal.money.Review;
import leasehold.internal.money.SealedPeriods;
import leasehold.internal.text.Messages;
import org.springframework.http.HttpStatus;
import org.springframework.util.StringUtils;
import org.springframework.web.util.UriUtils;

/** Answers one request of an approver: it shows a period, sends its list as a file, or approves it. */
record ApprovalRequest(
        ApprovalPage page, SealedPeriods periods, HttpServletRequest request, HttpServletResponse response) {
    void answer(String user) throws IOException {
        String asked = request.getParameter("period");
        String period = StringUtils.hasLength(asked) ? asked : periods.latest();
        SealedList list;
        try {
            list = periods.readList(period);
        } catch (UnsendableException fault) {
            begin(period).error(Messages.PAGE_UNSENDABLE.of(fault.getMessage())).send(response, HttpStatus.CONFLICT);
            return;
        }
        boolean isPost = request.getMethod().equals("POST");
        String seenSeal = request.getParameter(isPost ? "seal" : "download");
        if (list == null) {
            begin(period).error(periods.explainMissingList(period)).send(response, HttpStatus.NOT_FOUND);
        } else if (!isPost && seenSeal == null) {
            show(begin(period), list, HttpStatus.OK);
        } else if (!list.seal().equals(seenSeal)) {
            show(begin(period).error(Messages.PAGE_SEAL_CHANGED.of()), list, HttpStatus.CONFLICT);
        } else if (isPost) {
            approve(list, user);
        } else {
            download(list);
        }
    }

    private ApprovalHtml begin(String period) {
        Map<String, Boolean> isApproved = new LinkedHashMap<>();
        periods.sealsAround(period)
                .forEach((name, seal) -> isApproved.put(name, page.approvals.findApprover(seal) != null));
        return new ApprovalHtml("Payouts of " + page.job + " " + period).periods(isApproved);
    }

    private void show(ApprovalHtml html, SealedList list, HttpStatus status) throws IOException {
        var review = new Review(list, page.currency, page.payeeNames);
        String approver = page.approvals.findApprover(list.seal());
        html.summary(list, review, approver);

        String previous = periods.before(list.period());
        List<SealedList.Payment> previousPayments = previous == null ? null : periods.readPayments(previous);
        html.table("totals", review.totalsBeside(previous, previousPayments));
        if (previous != null && previousPayments == null) {
            html.paragraph(Messages.PAGE_PREVIOUS_UNKNOWN.of(previous));
        }
        review.paymentTables().forEach(table -> html.table("payments", table));
        if (approver == null) {
            html.form(list, ApprovalToken.issue(request, response));
        }
        html.send(response, status);
    }

    private void approve(SealedList list, String user) {
        page.approvals.add(list.period(), list.seal(), user);
        Link.LOG.info("{} has approved {}/{} with the seal {}", user, page.job, list.period(), list.seal());
        response.setStatus(HttpStatus.SEE_OTHER.value());
        response.setHeader("Location", ApprovalHtml.linkTo(list.period()));
    }

    private void download(SealedList list) throws IOException {
        byte[] file = new Review(list, page.currency, page.payeeNames).toCsv();
        String name = UriUtils.encode(page.job + "-" + list.period() + ".csv", StandardCharsets.UTF_8);
        response.setContentType("text/csv;charset=UTF-8");
        response.setHeader("Content-Disposition", "attachment; filename*=UTF-8''" + name);
        response.getOutputStream().write(file);
    }
}
