package royalties;

import java.util.Map;
import java.util.UUID;
import leasehold.LeaseException;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.Job;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.JobExecutionException;
import org.springframework.batch.core.JobParametersBuilder;
import org.springframework.batch.core.launch.JobLauncher;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

@RestController
class SettlementController {
    private final JobLauncher launcher;
    private final Job settlement;

    SettlementController(JobLauncher launcher, Job settlement) {
        this.launcher = launcher;
        this.settlement = settlement;
    }

    /** Each request is a new job instance. The lease decides whether the period may be settled. */
    @PostMapping("/settlements/{period}")
    Map<String, BatchStatus> settle(@PathVariable String period) throws JobExecutionException {
        JobExecution job = launcher.run(settlement, new JobParametersBuilder()
                .addString("period", period).addString("request", UUID.randomUUID().toString()).toJobParameters());
        for (Throwable failure : job.getAllFailureExceptions()) {
            throw failure instanceof LeaseException
                    ? new ResponseStatusException(HttpStatus.CONFLICT, failure.getMessage())
                    : new IllegalStateException(failure);
        }
        return Map.of("status", job.getStatus());
    }
}
