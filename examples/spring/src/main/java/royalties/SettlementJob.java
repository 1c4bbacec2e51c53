package royalties;

import jakarta.persistence.EntityManagerFactory;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.Map;
import leasehold.Leasehold;
import leasehold.spring.LeasedJobListener6;
import org.springframework.batch.core.configuration.annotation.StepScope;
import org.springframework.batch.core.job.Job;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.Step;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.infrastructure.item.database.JpaPagingItemReader;
import org.springframework.batch.infrastructure.item.database.builder.JpaPagingItemReaderBuilder;
import org.springframework.batch.infrastructure.repeat.RepeatStatus;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.PlatformTransactionManager;

/** Pays a period's sales in chunks, while no contract can change. Only {@link #lease} knows of Leasehold. */
@Configuration
class SettlementJob {
    private static final int CHUNK = 100;

    private final JobRepository jobs;
    private final PlatformTransactionManager transactions;
    private final JdbcTemplate jdbc;

    SettlementJob(JobRepository jobs, PlatformTransactionManager transactions, JdbcTemplate jdbc) {
        this.jobs = jobs;
        this.transactions = transactions;
        this.jdbc = jdbc;
    }

    /** Contracts are frozen. Sales have no guard, so that other periods can be recorded; this one's are watched. */
    @Bean
    LeasedJobListener6 lease(Leasehold client, @Value("${royalties.ttl}") Duration ttl) {
        return new LeasedJobListener6(jobs, job -> {
            String period = job.getJobParameters().getString("period");
            return client.run("settlement", period).ttl(ttl).afresh(true).requireGuarded(true)
                    .resources("album-contract/*", "track-contract/*", "video-contract/*")
                    .watch("SELECT * FROM sale WHERE period = ?", period);
        });
    }

    @Bean
    Job settlement(Step clear, Step pay, LeasedJobListener6 lease) {
        return new JobBuilder("settlement", jobs).listener(lease).start(clear).next(pay).build();
    }

    /** Contracts may have changed since a failed attempt, so a new job instance discards its payouts. */
    @Bean
    Step clear() {
        return new StepBuilder("clear", jobs).tasklet((contribution, chunk) -> {
            jdbc.update("DELETE FROM payout WHERE period = ?", chunk.getStepContext().getJobParameters().get("period"));
            return RepeatStatus.FINISHED;
        }, transactions).build();
    }

    @Bean
    Step pay(JpaPagingItemReader<Sale> sales, Contracts contracts, @Value("${royalties.pause}") Duration pause) {
        return new StepBuilder("pay", jobs).<Sale, Sale>chunk(CHUNK).transactionManager(transactions).reader(sales)
                .writer(chunk -> {
                    for (Sale sale : chunk) {
                        write(sale, contracts.find(sale.contractType, sale.contractId).orElseThrow());
                    }
                    Thread.sleep(pause.toMillis());
                }).build();
    }

    @Bean
    @StepScope
    JpaPagingItemReader<Sale> sales(EntityManagerFactory entities, @Value("#{jobParameters['period']}") String period) {
        return new JpaPagingItemReaderBuilder<Sale>().name("sales").entityManagerFactory(entities).pageSize(CHUNK)
                .queryString("SELECT s FROM Sale s WHERE s.period = :period ORDER BY s.id")
                .parameterValues(Map.of("period", period)).build();
    }

    private void write(Sale sale, Contract contract) {
        BigDecimal royalty = sale.amount.multiply(contract.rate).movePointLeft(2);
        contract.shares().forEach((payee, ratio) -> jdbc.update("INSERT INTO payout VALUES (?, ?, ?, ?)",
                sale.period, sale.id, payee, royalty.multiply(ratio)));
    }
}
