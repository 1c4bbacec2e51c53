package shop;

import leasehold.Every;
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

/** The counterpart of job.py in Spring. */
@SpringBootConfiguration
@EnableAutoConfiguration
@Import(SpringJob.Royalties.class)
public class SpringJob {
    static class Royalties {
        private static final String PAID = " FROM payout WHERE job = 'spring' AND period = ?";

        @Autowired JdbcTemplate jdbc;

        @LeasedJob(name = "spring-pay", every = Every.MONTH, first = "${first}", zone = "UTC", version = 2, ttl = "6s",
                reads = "spring/*", output = "payout.period WHERE job = 'spring'",
                watch = "SELECT amount FROM sale WHERE job = 'spring' AND period = #{#period}")
        public JobOutcome pay(String crashIn) {
            JobPeriod job = CurrentJob.get();
            copy("pay", crashIn, "INSERT INTO payout SELECT 'spring', ?, id, rate, %d FROM spring_contract WHERE id");
            job.check(() -> jdbc.queryForObject("SELECT count(*)" + PAID, int.class, job.period()) == 40);
            job.total("amount", () -> jdbc.queryForObject("SELECT sum(rate)" + PAID, Long.class, job.period()));
            return null;
        }

        @LeasedJob(name = "spring-send", every = Every.MONTH, first = "${first}", zone = "UTC", after = "spring-pay",
                ttl = "6s", reads = {}, output = "transfer.period WHERE job = 'spring'")
        public JobOutcome send(String crashIn) {
            copy("send", crashIn,
                    "INSERT INTO transfer SELECT job, period, contract_id, rate, %d" + PAID + " AND contract_id");
            return null;
        }

        private void copy(String step, String crashIn, String statement) {
            JobPeriod job = CurrentJob.get();
            job.inChunks(0, after -> {
                int count = jdbc.update(statement.formatted(job.fence()) + " BETWEEN ? AND ?", job.period(), after + 1,
                        after + 10);
                if (after == 20 && crashIn.equals(step + "/" + job.period())) {
                    Runtime.getRuntime().halt(137);
                }
                return count == 0 ? null : after + 10;
            });
        }
    }

    public static void main(String[] words) {
        try (var beans = SpringApplication.run(SpringJob.class, "--logging.level.root=WARN", "--first=" + words[0],
                "--spring.datasource.url=" + System.getenv("DATABASE"))) {
            Royalties royalties = beans.getBean(Royalties.class);
            if (!words[1].startsWith("send")) {
                System.out.println("outcome " + royalties.pay(words[1]));
            }
            System.out.println("outcome " + royalties.send(words[1]));
        }
    }
}
