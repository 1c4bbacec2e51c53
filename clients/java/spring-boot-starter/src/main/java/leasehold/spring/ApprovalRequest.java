package leasehold.spring;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import leasehold.JobCall;
import leasehold.internal.link.Link;
import leasehold.internal.money.Review;
import leasehold.internal.money.SealedPeriods;
import leasehold.internal.text.Messages;
import org.springframework.http.HttpStatus;
import org.springframework.web.util.UriUtils;

/**
 * Answers one request of a user who may make it: it shows a period, sends its list as a file, or stores a decision.
 *
 * @param approver the user's name, or "" if the user may only read
 */
record ApprovalRequest(
        ApprovalPage page, JobCall job, String approver, HttpServletRequest request, HttpServletResponse response) {
    /** The notice is shown above the period's state, unless it is null. */
    void answer(String notice) throws IOException {
        Review review = open();
        if (request.getMethod().equals("POST")) {
            decide(review);
        } else if (request.getParameter("download") == null) {
            boolean isKnown = review.periods.names().contains(review.period);
            show(review, notice, isKnown ? HttpStatus.OK : HttpStatus.NOT_FOUND);
        } else if (!hasSeal(review, "download") || !download(review)) {
            show(review, Messages.PAGE_NOT_DOWNLOADED.of(), HttpStatus.CONFLICT);
        }
    }

    private Review open() {
        SealedPeriods periods = job.sealedPeriods(page.store);
        String period = parameter("period").isEmpty() ? periods.choose() : parameter("period");
        String payee = parameter("payee").replace("\0", "").strip();
        return new Review(periods, period, new Review.Request(approver, page.currency, page.payeeNames, payee));
    }

    private String parameter(String name) {
        return Objects.toString(request.getParameter(name), "");
    }

    private boolean hasSeal(Review review, String name) {
        return !review.seal.isEmpty() && review.seal.equals(parameter(name));
    }

    private void decide(Review review) throws IOException {
        boolean isWithdrawal = request.getParameter("withdraw") != null;
        if (!hasSeal(review, "seal") || !(isWithdrawal ? review.withdraw() : review.approve(parameter("accounts")))) {
            String refusal = isWithdrawal ? Messages.PAGE_NOT_WITHDRAWN.of() : Messages.PAGE_NOT_APPROVED.of();
            show(open(), refusal, HttpStatus.CONFLICT);
            return;
        }
        String decision = isWithdrawal ? "withdrawn the approval of" : "approved";
        Link.LOG.info("{} has {} {}/{} with the seal {}", approver, decision, page.job, review.period, review.seal);
        response.setStatus(HttpStatus.SEE_OTHER.value());
        response.setHeader("Location", ApprovalHtml.linkTo(review.period));
    }

    private void show(Review review, String error, HttpStatus status) throws IOException {
        Review.View view = review.describe();
        var html = new ApprovalHtml("Payouts of " + page.job + " " + review.period).error(error);
        html.period(review, view);
        if (!approver.isEmpty() && !view.actions().isEmpty()) {
            html.form(review, view, ApprovalToken.issue(request, response));
        }
        html.send(response, status);
    }

    private boolean download(Review review) throws IOException {
        Path file = Files.createTempFile("leasehold-", ".csv");
        try {
            try (Writer text = Files.newBufferedWriter(file)) {
                if (!review.writeCsv(text)) {
                    return false;
                }
            }
            String name = UriUtils.encode(page.job + "-" + review.period + ".csv", StandardCharsets.UTF_8);
            response.setContentType("text/csv;charset=UTF-8");
            response.setHeader("Content-Disposition", "attachment; filename*=UTF-8''" + name);
            response.setContentLengthLong(Files.size(file));
            Files.copy(file, response.getOutputStream());
            return true;
        } finally {
            Files.delete(file);
        }
    }
}
