package royalties;

import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.springframework.batch.core.job.Job;
import org.springframework.batch.core.job.JobExecutionException;
import org.springframework.batch.core.job.parameters.JobParametersBuilder;
import org.springframework.batch.core.launch.JobOperator;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;

/** Settles each period exactly once. */
@Service
class Settlements {
    private final JobOperator operator;
    private final Job settlement;
    private final JdbcTemplate jdbc;

    Settlements(JobOperator operator, Job settlement, JdbcTemplate jdbc) {
        this.operator = operator;
        this.settlement = settlement;
        this.jdbc = jdbc;
    }

    /** Contracts are frozen. Sales have no guard, so that other periods can be recorded; this one's are watched. */
    @LeasedJob(name = "royalties", period = "#{#period}", ttl = "${royalties.ttl}", waitUpTo = "0s",
            reads = {"album-contract/*", "track-contract/*", "video-contract/*"},
            watch = "SELECT * FROM sale WHERE period = #{#period}")
    public JobOutcome settle(String period) throws JobExecutionException {
        JobPeriod job = CurrentJob.get();
        job.onStartOver(() -> jdbc.update("DELETE FROM payout WHERE period = ?", period));
        operator.start(settlement,
                new JobParametersBuilder().addString("period", period).addLong("fence", job.fence()).toJobParameters());
        return JobOutcome.FINISHED;
    }
}
