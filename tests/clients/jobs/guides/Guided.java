package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import java.sql.Connection;
import java.util.List;
import javax.sql.DataSource;
import leasehold.Leasehold;
import org.springframework.batch.infrastructure.item.ItemReader;
import org.springframework.batch.infrastructure.item.ItemWriter;
import org.springframework.batch.infrastructure.item.database.builder.JpaPagingItemReaderBuilder;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Modifying;
import org.springframework.data.jpa.repository.Query;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** The existing application of the Java job pages. It calls each of their programs twice, and prints a line. */
@SpringBootApplication
class Guided {
    @Bean
    ItemReader<Contract> reader(EntityManagerFactory factory) {
        return new JpaPagingItemReaderBuilder<Contract>().name("contracts").entityManagerFactory(factory).pageSize(100)
                .queryString("select c from Contract c order by c.id").build();
    }

    @Bean
    ItemWriter<Contract> writer(Payouts payouts) {
        return chunk -> chunk.forEach(contract -> payouts.save(new Payout("batch", contract)));
    }

    static void update(Connection connection, String sql, Object... values) {
        new JdbcTemplate(new SingleConnectionDataSource(connection, true)).update(sql, values);
    }

    static List<Long> ids(Connection connection, String sql, Object... values) {
        return new JdbcTemplate(new SingleConnectionDataSource(connection, true)).queryForList(sql, Long.class, values);
    }

    public static void main(String[] arguments) throws Exception {
        try (var beans = SpringApplication.run(Guided.class, arguments); var client = Leasehold.builder().build()) {
            for (int call = 0; call < 2; call++) {
                beans.getBean(Royalties.class).settle();
                beans.getBean(Launcher.class).settle("batch");
                System.out.println("plain " + Plain.settle(client, beans.getBean(DataSource.class), "plain"));
            }
        }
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
    int rate;

    Payout() {}

    Payout(String period, Contract contract) {
        this.period = period;
        contractId = contract.id;
        rate = contract.rate;
    }
}

interface Contracts extends JpaRepository<Contract, Long> {
    List<Contract> findTop100ByIdGreaterThanOrderById(long after);
}

interface Payouts extends JpaRepository<Payout, Long> {
    @Modifying
    @Query("delete from Payout p where p.period = ?1")
    void deleteByPeriod(String period);
}
