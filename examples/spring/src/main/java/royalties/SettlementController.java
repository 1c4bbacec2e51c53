package royalties;

import java.util.Map;
import java.util.UUID;
import leasehold.LeaseException;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.job.Job;
import org.springframework.batch.core.job.JobExecution;
import org.springframework.batch.core.job.JobExecutionException;
import org.springframework.batch.core.job.parameters.JobParametersBuilder;
import org.springframework.batch.core.launch.JobOperator;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

@RestController
class SettlementController {
    private final JobOperator operator;
    private final Job settlement;

    SettlementController(JobOperator operator, Job settlement) {
        this.operator = operator;
        this.settlement = settlement;
    }

    /** Each request is a new job instance. The lease decides whether the period may be settled. */
    @PostMapping("/settlements/{period}")
    Map<String, BatchStatus> settle(@PathVariable String period) throws JobExecutionException {
        JobExecution job = operator.start(settlement, new JobParametersBuilder()
                .addString("period", period).addString("request", UUID.randomUUID().toString()).toJobParameters());
        for (Throwable failure : job.getAllFailureExceptions()) {
            throw failure instanceof LeaseException
                    ? new ResponseStatusException(HttpStatus.CONFLICT, failure.getMessage())
                    : new IllegalStateException(failure);
        }
        return Map.of("status", job.getStatus());
    }
}
