package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import java.io.IOException;
import java.sql.Connection;
import java.time.Clock;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.YearMonth;
import java.time.ZoneOffset;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.Transfer;
import leasehold.TransferRefusedException;
import org.springframework.batch.core.configuration.annotation.StepScope;
import org.springframework.batch.infrastructure.item.ItemWriter;
import org.springframework.batch.infrastructure.item.database.JpaPagingItemReader;
import org.springframework.batch.infrastructure.item.database.builder.JpaPagingItemReaderBuilder;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** The existing application of the Java job pages. It calls each of their programs twice, and prints a line. */
@SpringBootApplication
class Guided {
    @Bean
    Clock clock() {
        return Clock.fixed(Instant.parse("2026-08-01T00:00:00Z"), ZoneOffset.UTC);
    }

    @Bean
    @StepScope
    JpaPagingItemReader<Contract> contractReader(EntityManagerFactory factory) {
        return new JpaPagingItemReaderBuilder<Contract>().name("contracts").entityManagerFactory(factory).pageSize(1000)
                .queryString("select c from Contract c order by c.id").build();
    }

    @Bean
    @StepScope
    ItemWriter<Contract> payoutWriter(Payouts payouts, Sales sales, @Value("#{jobParameters['month']}") String month,
            @Value("${ends-at-max:false}") boolean endsAtMax) {
        LocalDateTime start = YearMonth.parse(month).atDay(1).atStartOfDay();
        return chunk -> {
            List<Sale> sold = endsAtMax
                    ? sales.findByBookedAtBetween(start, YearMonth.parse(month).atEndOfMonth().atTime(LocalTime.MAX))
                    : sales.findByBookedAtGreaterThanEqualAndBookedAtLessThan(start, start.plusMonths(1));
            Map<Long, Integer> revenues =
                    sold.stream().collect(Collectors.toMap(sale -> sale.contractId, sale -> sale.amount, Integer::sum));
            for (Contract contract : chunk) {
                payouts.save(new Payout(month, contract, revenues.getOrDefault(contract.id, 0)));
            }
        };
    }

    @Bean
    Bank bank() {
        return new Bank();
    }

    static DataSource testDatabase() {
        return new DriverManagerDataSource(System.getenv("SPRING_DATASOURCE_URL"));
    }

    static void update(Connection connection, String sql, Object... values) {
        new JdbcTemplate(new SingleConnectionDataSource(connection, true)).update(sql, values);
    }

    static List<Long> numbers(Connection connection, String sql, Object... values) {
        return new JdbcTemplate(new SingleConnectionDataSource(connection, true)).queryForList(sql, Long.class, values);
    }

    static boolean isApproved(DataSource database, String seal) {
        return new JdbcTemplate(database)
                .queryForObject("SELECT count(*) FROM approval WHERE seal = ?", int.class, seal) > 0;
    }

    public static void main(String[] arguments) throws Exception {
        try (var beans = SpringApplication.run(Guided.class, arguments);
                var client = Leasehold.builder().clock(beans.getBean(Clock.class)).build()) {
            var jdbc = beans.getBean(JdbcTemplate.class);
            DataSource database = beans.getBean(DataSource.class);
            Bank bank = beans.getBean(Bank.class);
            callTwice("batch", jdbc, beans.getBean(Launcher.class)::settle);
            callTwice("plain", jdbc, () -> Settlement.settle(client, database));
            Payments.startSender(client, database, bank::pay, transfer -> bank.find(transfer.reference()));
            Payments.release(client, database);
            System.out.println("unapproved " + jdbc.queryForObject("SELECT count(*) FROM leasehold_due", int.class));
            for (String month : List.of("2026-06", "2026-07")) {
                String seal = client.job("royalties", month).database(database).result().orElseThrow().seal();
                jdbc.update("INSERT INTO approval VALUES (?, 'ann')", seal);
            }
            Payments.release(client, database);
            String left = "SELECT (SELECT count(*) FROM payout) - count(*) FROM leasehold_transfer "
                    + "WHERE state IN ('sent', 'refused')";
            for (int i = 0; i < 1500 && jdbc.queryForObject(left, int.class) > 0; i++) {
                Thread.sleep(200);
            }
            System.out.println("sent " + bank.paid.size() + " in " + bank.calls + " calls");
        }
    }

    private static void callTwice(String page, JdbcTemplate jdbc, JobPeriod.Action job) throws Exception {
        jdbc.update("DELETE FROM payout");
        job.run();
        job.run();
        System.out.println(page + " " + jdbc.queryForList("SELECT concat(period, ' ', count(*)) FROM payout "
                + "GROUP BY period ORDER BY period", String.class));
    }
}

/** Calls only the Batch page's job, and prints why it has failed. */
final class BatchOnly {
    private BatchOnly() {}

    public static void main(String[] arguments) throws Exception {
        try (var beans = SpringApplication.run(Guided.class, arguments)) {
            beans.getBean(Launcher.class).settle();
        } catch (LeaseException error) {
            System.out.println("failed: " + error.getMessage());
        }
    }
}

/** One account is closed, and its answers about another are lost. */
class Bank {
    final Set<String> paid = new HashSet<>();
    int calls;

    synchronized String pay(Transfer transfer) throws IOException {
        String account = "account-" + transfer.payee();
        calls++;
        if (account.equals("account-7")) {
            throw new TransferRefusedException(account + " is closed");
        }
        paid.add(transfer.reference());
        if (account.equals("account-9")) {
            throw new IOException("no answer about " + account);
        }
        return transfer.key();
    }

    synchronized String find(String reference) {
        return paid.contains(reference) ? "found" : null;
    }
}

@Entity
class Contract {
    @Id long id;
    int rate;

    long getId() {
        return id;
    }
}

@Entity
class Payout {
    @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
    String period;
    long contractId;
    int amount;
    Integer revenue;

    Payout() {}

    Payout(String period, Contract contract, int revenue) {
        this.period = period;
        this.revenue = revenue;
        contractId = contract.id;
        amount = contract.rate;
    }
}

@Entity
class Sale {
    @Id long id;
    long contractId;
    int amount;
    LocalDateTime bookedAt;
}

interface Sales extends JpaRepository<Sale, Long> {
    List<Sale> findByBookedAtBetween(LocalDateTime first, LocalDateTime last);

    List<Sale> findByBookedAtGreaterThanEqualAndBookedAtLessThan(LocalDateTime start, LocalDateTime end);
}

interface Contracts extends JpaRepository<Contract, Long> {
    List<Contract> findTop1000ByIdGreaterThanOrderById(long after);
}

interface Payouts extends JpaRepository<Payout, Long> {}
