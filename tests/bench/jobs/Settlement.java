package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import java.lang.management.ManagementFactory;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import org.springframework.transaction.support.TransactionTemplate;

/** The settlement of job_costs.py in Spring. Each argument is `plain` or `job`, and gets a line with its seconds. */
@SpringBootApplication
class Settlement {
    public static void main(String[] modes) {
        try (var beans = SpringApplication.run(Settlement.class, "--logging.level.root=WARN")) {
            var royalties = beans.getBean(Royalties.class);
            for (int number = 0; number < modes.length; number++) {
                beans.getBean(JdbcTemplate.class).execute("TRUNCATE payout");
                String period = ProcessHandle.current().pid() + "-" + number;
                long began = System.nanoTime();
                if (modes[number].equals("job")) {
                    royalties.job(period);
                } else {
                    royalties.plain(period);
                }
                double seconds = (System.nanoTime() - began) / 1e9;
                System.gc();
                long heap = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
                long paid = beans.getBean(Payouts.class).count();
                System.out.println("settled " + seconds + " " + paid + " " + (heap >> 20));
            }
        }
    }
}

@Component
class Royalties {
    @Autowired Contracts contracts;
    @Autowired Shares shares;
    @Autowired Payouts payouts;
    @Autowired TransactionTemplate transactions;

    @LeasedJob(name = "royalties", period = "#{#period}", reads = "contract/*")
    public void job(String period) {
        CurrentJob.get().inChunks(0, after -> pay(period, after));
    }

    public void plain(String period) {
        for (Integer after = 0; after != null;) {
            int from = after;
            after = transactions.execute(status -> pay(period, from));
        }
    }

    private Integer pay(String period, int after) {
        List<Contract> page = contracts.findTop100ByIdGreaterThanOrderById(after);
        Map<Integer, Integer> rates = page.stream().collect(Collectors.toMap(one -> one.id, one -> one.rate));
        for (Share share : shares.findByContractIdIn(rates.keySet())) {
            var payout = new Payout();
            payout.period = period;
            payout.payee = share.payee;
            payout.contractId = share.contractId;
            payout.amount = rates.get(share.contractId) * share.percent;
            payouts.save(payout);
        }
        return page.isEmpty() ? null : page.get(page.size() - 1).id;
    }
}

@Entity
class Contract {
    @Id int id;
    int rate;
}

@Entity
class Share {
    @Id int id;
    int contractId;
    String payee;
    int percent;
}

@Entity
class Payout {
    @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
    String period;
    String payee;
    int contractId;
    int amount;
}

interface Contracts extends JpaRepository<Contract, Integer> {
    List<Contract> findTop100ByIdGreaterThanOrderById(int after);
}

interface Shares extends JpaRepository<Share, Integer> {
    List<Share> findByContractIdIn(Collection<Integer> ids);
}

interface Payouts extends JpaRepository<Payout, Long> {}
