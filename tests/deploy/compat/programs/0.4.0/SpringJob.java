package shop;

import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;

/** The counterpart of job.py in Spring, with a single step before its loop. */
@SpringBootConfiguration
@EnableAutoConfiguration
@Import(SpringJob.Royalties.class)
public class SpringJob {
    static class Royalties {
        @Autowired JdbcTemplate jdbc;

        @LeasedJob(name = "spring", period = "#{#month}", reads = "spring/*", expectEvery = "32d", ttl = "6s")
        public JobOutcome settle(String month, long crashAt) {
            JobPeriod job = CurrentJob.get();
            job.onStartOver(() -> jdbc.update("DELETE FROM payout WHERE job = 'spring' AND period = ?", month));
            job.step("first", () -> pay(job, 1, 10));
            job.inChunks(10L, after -> {
                int paid = pay(job, after + 1, after + 10);
                if (after == crashAt) {
                    Runtime.getRuntime().halt(137);
                }
                return paid == 0 ? null : after + 10;
            });
            return null;
        }

        private int pay(JobPeriod job, long first, long last) {
            return jdbc.update("INSERT INTO payout SELECT 'spring', ?, id, rate, ? FROM spring_contract"
                    + " WHERE id BETWEEN ? AND ?", job.period(), job.fence(), first, last);
        }
    }

    public static void main(String[] words) {
        try (var beans = SpringApplication.run(SpringJob.class, "--logging.level.root=WARN",
                "--spring.datasource.url=" + System.getenv("DATABASE"))) {
            System.out.println("outcome " + beans.getBean(Royalties.class).settle(words[0], Long.parseLong(words[1])));
        }
    }
}
