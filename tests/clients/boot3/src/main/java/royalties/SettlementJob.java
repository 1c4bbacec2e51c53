package royalties;

import jakarta.persistence.EntityManagerFactory;
import leasehold.Leasehold;
import leasehold.spring.LeasedJobListener;
import org.springframework.batch.core.Job;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.configuration.annotation.StepScope;
import org.springframework.batch.core.explore.JobExplorer;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.item.database.JpaPagingItemReader;
import org.springframework.batch.item.database.builder.JpaPagingItemReaderBuilder;
import org.springframework.batch.repeat.RepeatStatus;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.PlatformTransactionManager;

/** Writes one payout per contract, while no contract can change. */
@Configuration
class SettlementJob {
    @Bean
    LeasedJobListener lease(Leasehold client, JobExplorer jobs) {
        return new LeasedJobListener(jobs, job -> client.run("settlement", job.getJobParameters().getString("period"))
                .resources("contract/*").requireGuarded(true).afresh(true));
    }

    @Bean
    Job settlement(JobRepository jobs, Step clear, Step pay, LeasedJobListener lease) {
        return new JobBuilder("settlement", jobs).listener(lease).start(clear).next(pay).build();
    }

    /** Contracts may have changed since a failed attempt, so a new job instance discards its payouts. */
    @Bean
    Step clear(JobRepository jobs, PlatformTransactionManager manager, JdbcTemplate jdbc, LeasedJobListener lease) {
        return new StepBuilder("clear", jobs).tasklet((contribution, chunk) -> {
            lease.run().gate(DataSourceUtils.getConnection(jdbc.getDataSource()));
            jdbc.update("DELETE FROM payout WHERE period = ?", lease.run().name());
            return RepeatStatus.FINISHED;
        }, manager).build();
    }

    @Bean
    Step pay(JobRepository jobs, PlatformTransactionManager manager, JdbcTemplate jdbc, LeasedJobListener lease,
            JpaPagingItemReader<Contract> reader) {
        return new StepBuilder("pay", jobs).<Contract, Contract>chunk(100, manager).reader(reader).writer(contracts -> {
            lease.run().gate(DataSourceUtils.getConnection(jdbc.getDataSource()));
            for (Contract contract : contracts) {
                jdbc.update("INSERT INTO payout VALUES (?, ?, ?)",
                        lease.run().name(), contract.id, contract.sales.multiply(contract.rate).movePointLeft(2));
            }
        }).listener(lease).build();
    }

    @Bean
    @StepScope
    JpaPagingItemReader<Contract> reader(EntityManagerFactory entities) {
        return new JpaPagingItemReaderBuilder<Contract>().entityManagerFactory(entities).saveState(false)
                .queryString("SELECT c FROM Contract c ORDER BY c.id").pageSize(100).build();
    }
}
