package royalties;

import java.math.BigDecimal;
import leasehold.Every;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.springframework.batch.core.job.Job;
import org.springframework.batch.core.job.JobExecutionException;
import org.springframework.batch.core.job.parameters.JobParametersBuilder;
import org.springframework.batch.core.launch.JobOperator;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Service;

/** Settles each month exactly once. */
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
    @Scheduled(cron = "${royalties.cron}")
    @LeasedJob(
            name = "${royalties.job}",
            every = Every.MONTH,
            first = "2026-07",
            zone = "Asia/Seoul",
            version = 1,
            reads = {"album-contract/*", "track-contract/*", "video-contract/*"},
            watch = "SELECT id, contract_type, contract_id, amount FROM sale WHERE period = #{#period}",
            output = "payout.period",
            ttl = "${royalties.ttl}",
            waitUpTo = "0s")
    public JobOutcome settle() throws JobExecutionException {
        JobPeriod job = CurrentJob.get();
        operator.start(settlement, new JobParametersBuilder()
                .addString("period", job.period())
                .addLong("fence", job.fence())
                .toJobParameters());
        job.check("every sale is paid", () -> countUnpaid(job.period()) == 0);
        job.total("amount", () -> jdbc.queryForObject("SELECT sum(amount) FROM payout WHERE period = ?",
                BigDecimal.class, job.period()));
        return JobOutcome.FINISHED;
    }

    private long countUnpaid(String period) {
        return jdbc.queryForObject("""
                SELECT count(*) FROM sale s
                 WHERE s.period = ?
                   AND NOT EXISTS (SELECT 1 FROM payout p WHERE p.period = s.period AND p.sale_id = s.id)""",
                long.class, period);
    }
}
