package royalties;

import java.util.Map;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import org.springframework.batch.core.job.JobExecutionException;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

@RestController
class SettlementController {
    private final Settlements settlements;

    SettlementController(Settlements settlements) {
        this.settlements = settlements;
    }

    @PostMapping("/settlements/{period}")
    Map<String, JobOutcome> settle(@PathVariable String period) throws JobExecutionException {
        try {
            return Map.of("outcome", settlements.settle(period));
        } catch (LeaseException refusal) {
            throw new ResponseStatusException(HttpStatus.CONFLICT, refusal.getMessage());
        }
    }
}
