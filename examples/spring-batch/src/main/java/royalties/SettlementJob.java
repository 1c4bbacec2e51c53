package royalties;

import jakarta.persistence.EntityManagerFactory;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.Map;
import org.springframework.batch.core.configuration.annotation.StepScope;
import org.springframework.batch.core.job.Job;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.Step;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.infrastructure.item.database.JpaPagingItemReader;
import org.springframework.batch.infrastructure.item.database.builder.JpaPagingItemReaderBuilder;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.PlatformTransactionManager;

/** Pays a period's sales in chunks, while no contract can change. {@link Settlements} launches it. */
@Configuration
class SettlementJob {
    private static final int CHUNK = 1000;

    private final JobRepository jobs;
    private final PlatformTransactionManager transactions;
    private final JdbcTemplate jdbc;

    SettlementJob(JobRepository jobs, PlatformTransactionManager transactions, JdbcTemplate jdbc) {
        this.jobs = jobs;
        this.transactions = transactions;
        this.jdbc = jdbc;
    }

    @Bean
    Job settlement(Step pay) {
        return new JobBuilder("settlement", jobs).start(pay).build();
    }

    @Bean
    Step pay(JpaPagingItemReader<Sale> sales, Contracts contracts, @Value("${royalties.pause}") Duration pause) {
        return new StepBuilder("pay", jobs)
                .<Sale, Sale>chunk(CHUNK)
                .transactionManager(transactions)
                .reader(sales)
                .writer(chunk -> {
                    for (Sale sale : chunk) {
                        write(sale, contracts.find(sale.contractType, sale.contractId).orElseThrow());
                    }
                    Thread.sleep(pause.toMillis());
                })
                .build();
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
