package royalties;

import java.util.Map;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import org.springframework.batch.core.job.JobExecutionException;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

@RestController
class SettlementController {
    private final Settlements settlements;

    SettlementController(Settlements settlements) {
        this.settlements = settlements;
    }

    @PostMapping("/settlements")
    Map<String, JobOutcome> settle() throws JobExecutionException {
        try {
            return Map.of("outcome", settlements.settle());
        } catch (LeaseException refusal) {
            throw new ResponseStatusException(HttpStatus.CONFLICT, refusal.getMessage());
        }
    }
}
