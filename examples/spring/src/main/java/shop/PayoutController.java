package shop;

import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import leasehold.Leasehold;
import leasehold.SealedList;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

/** In production, let only approvers call it, and take the approver's name from the login. */
@RestController
class PayoutController {
    private final Leasehold leasehold;
    private final Approvals approvals;

    PayoutController(Leasehold leasehold, Approvals approvals) {
        this.leasehold = leasehold;
        this.approvals = approvals;
    }

    record Summary(String seal, long payees, Map<String, BigDecimal> totals,
            List<SealedList.Payment> largest, List<SealedList.Payment> negatives) {}

    record Decision(String seal, String approver) {}

    @GetMapping("/payouts/{period}")
    Summary show(@PathVariable String period) {
        SealedList list = leasehold.job("royalties", period).sealedList()
                .orElseThrow(() -> new ResponseStatusException(HttpStatus.NOT_FOUND, "the month has not finished"));
        return new Summary(list.seal(), list.payees(), list.totals(), list.largest(10), list.negatives());
    }

    @PostMapping("/payouts/{period}/approval")
    void approve(@PathVariable String period, @RequestBody Decision decision) {
        if (decision.approver() == null || decision.approver().isBlank()) {
            throw new ResponseStatusException(HttpStatus.BAD_REQUEST, "name the approver");
        }
        if (!show(period).seal().equals(decision.seal())) {
            throw new ResponseStatusException(HttpStatus.CONFLICT, "the list has another seal: read the list again");
        }
        if (!approvals.existsById(decision.seal())) {
            approvals.save(new Approval(decision.seal(), decision.approver()));
        }
    }
}
