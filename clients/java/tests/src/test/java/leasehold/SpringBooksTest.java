package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.math.BigDecimal;
import java.util.List;
import javax.sql.DataSource;
import leasehold.spring.CurrentJob;
import leasehold.spring.InProcessLeasehold;
import leasehold.spring.LeasedJob;
import leasehold.spring.Seal;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration;
import org.springframework.boot.autoconfigure.jdbc.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The annotation's minimum, and the books in Spring's transactions. */
class SpringBooksTest {
    @InProcessLeasehold
    static class Kit {}

    static class Royalties {
        private final JdbcTemplate jdbc;

        Royalties(DataSource database) {
            jdbc = new JdbcTemplate(database);
            jdbc.execute("CREATE TABLE payout (period varchar(9), seller int, amount int, currency varchar(3))");
            jdbc.execute("CREATE TABLE seller AS SELECT 7 AS id, 'account-7' AS account");
        }

        @LeasedJob(name = "royalties", period = "2026-06", reads = {}, output = "payout.period",
                seal = @Seal(payee = "seller", amount = "amount", currency = "currency",
                        account = "SELECT id AS payee, account FROM seller", minimum = {"1000 KRW", "10 USD"}))
        public void settle() {
            String insert = "INSERT INTO payout VALUES ('2026-06', 7, 900, 'KRW'), ('2026-06', 7, 9, 'USD')";
            CurrentJob.get().step("pay", () -> jdbc.update(insert));
        }
    }

    @Test
    void onlyACommittedCorrectionCountsTowardsTheMinimum() {
        var application = new ApplicationContextRunner()
                .withConfiguration(AutoConfigurations.of(DataSourceAutoConfiguration.class,
                        DataSourceTransactionManagerAutoConfiguration.class))
                .withUserConfiguration(Kit.class, Royalties.class);
        application.run(beans -> {
            Books books = beans.getBean(Leasehold.class).books("royalties");
            var transactions = new TransactionTemplate(beans.getBean(PlatformTransactionManager.class));
            Correction late = Correction.of(7, new BigDecimal("100"), "sale 9", "a late sale", "ann");
            transactions.executeWithoutResult(status -> books.correct(late.currency("KRW")));
            transactions.executeWithoutResult(status -> {
                books.correct(late.currency("USD"));
                status.setRollbackOnly();
            });

            beans.getBean(Royalties.class).settle();

            List<SealedList.Payment> payments =
                    beans.getBean(Leasehold.class).job("royalties", "2026-06").sealedList().orElseThrow().payments();
            assertEquals(List.of(new BigDecimal("1000")), payments.stream().map(SealedList.Payment::amount).toList());
            Statement dollars = transactions.execute(status -> books.statement("2026-06", 7, "USD").orElseThrow());
            assertEquals(new BigDecimal("9"), dollars.carried());
        });
    }
}
