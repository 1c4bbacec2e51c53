package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import java.lang.management.ManagementFactory;
import java.time.YearMonth;
import java.time.ZoneOffset;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.Collectors;
import leasehold.Every;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import leasehold.spring.Seal;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.data.domain.Limit;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.stereotype.Component;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.Assert;

/** The settlement of job_costs.py in Spring, with the argument, input and output of settlement.py. */
@SpringBootApplication
class Settlement {
    public static void main(String[] mode) {
        try (var beans = SpringApplication.run(Settlement.class, "--logging.level.root=WARN")) {
            var royalties = beans.getBean(Royalties.class);
            String month = YearMonth.now(ZoneOffset.UTC).minusMonths(1).toString();
            for (var input = new Scanner(System.in); input.hasNext();) {
                String name = input.next();
                int size = input.nextInt();
                int last = input.nextInt();
                long began = System.nanoTime();
                if (name.startsWith("sealed")) {
                    royalties.sealed(name, month, size, last);
                } else if (mode[0].equals("job")) {
                    royalties.job(name, month, size, last);
                } else {
                    royalties.plain(month, size, last);
                }
                double seconds = (System.nanoTime() - began) / 1e9;
                System.gc();
                long heap = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
                System.out.println("settled " + seconds + " " + (heap >> 20));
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

    @LeasedJob(name = "#{#name}", every = Every.MONTH, first = "#{#month}", zone = "UTC", version = 1,
            reads = "contract/*", output = "payout.period")
    public void job(String name, String month, int size, int last) {
        JobPeriod job = CurrentJob.get();
        job.inChunks(0, after -> after < last ? pay(job.period(), after, size) : null);
        job.check("one payout per share", () -> isAllPaid(job.period(), last));
    }

    @LeasedJob(name = "#{#name}", every = Every.MONTH, first = "#{#month}", zone = "UTC", version = 1,
            reads = "contract/*", output = "payout.period", seal = @Seal(payee = "share_id", amount = "amount"))
    public void sealed(String name, String month, int size, int last) {
        job(name, month, size, last);
    }

    public void plain(String month, int size, int last) {
        for (int after = 0; after < last;) {
            int from = after;
            after = transactions.execute(status -> pay(month, from, size));
        }
        Assert.state(isAllPaid(month, last), "one payout per share");
    }

    private boolean isAllPaid(String period, int last) {
        return payouts.countByPeriod(period) == shares.countByContractIdLessThanEqual(last);
    }

    private Integer pay(String period, int after, int size) {
        List<Contract> page = contracts.findByIdGreaterThanOrderById(after, Limit.of(size));
        Map<Integer, Integer> rates = page.stream().collect(Collectors.toMap(one -> one.id, one -> one.rate));
        for (Share share : shares.findByContractIdIn(rates.keySet())) {
            var payout = new Payout();
            payout.period = period;
            payout.payee = share.payee;
            payout.shareId = share.id;
            payout.amount = rates.get(share.contractId) * share.percent;
            payouts.save(payout);
        }
        return page.get(page.size() - 1).id;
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
    int shareId;
    int amount;
}

interface Contracts extends JpaRepository<Contract, Integer> {
    List<Contract> findByIdGreaterThanOrderById(int after, Limit limit);
}

interface Shares extends JpaRepository<Share, Integer> {
    List<Share> findByContractIdIn(Collection<Integer> ids);

    long countByContractIdLessThanEqual(int last);
}

interface Payouts extends JpaRepository<Payout, Long> {
    long countByPeriod(String period);
}
