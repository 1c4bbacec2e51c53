package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.Table;
import java.io.Serializable;
import java.util.List;
import java.util.stream.Stream;
import leasehold.Handler;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Import;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/** A JPA application on the tables of royalties.py. It does not set leasehold.database. */
@SpringBootConfiguration
@EnableAutoConfiguration
@Import({Distributor.Royalties.class, Distributor.Launcher.class})
class Distributor {
    @Entity(name = "Contract")
    @Table(name = "contract")
    public static class Contract {
        @Id int id;
        int rate;
    }

    /** Its table is that of Earnings. */
    @Entity(name = "Wallet")
    @Table(name = "wallet")
    public static class Wallet {
        @Id int id;
        int balance;
    }

    public static class Key implements Serializable {
        String job;
        int contractId;
    }

    /** Its id is assigned, so that JPA writes it only at the flush. */
    @Entity(name = "Settled")
    @Table(name = "settled")
    @IdClass(Key.class)
    public static class Settled {
        @Id String job;
        @Id int contractId;
        int rate;
        long fence;
    }

    @Transactional(readOnly = true)
    static class Royalties {
        @PersistenceContext EntityManager entities;

        @LeasedJob(name = "#{#name}", period = "2026-06", reads = "contract/*",
                ttl = "${ttl:30s}", waitUpTo = "${wait:1s}")
        public JobOutcome settle(String name, Handler<JobPeriod, Exception> code) throws Exception {
            code.handle(CurrentJob.get());
            return null;
        }

        public List<Contract> page(int after, int size) {
            return entities.createQuery("select c from Contract c where c.id > :after order by c.id", Contract.class)
                    .setParameter("after", after).setMaxResults(size).getResultList();
        }

        @Transactional
        public void pay(String name, Contract contract, long fence) {
            var payout = new Settled();
            payout.job = name;
            payout.contractId = contract.id;
            payout.rate = contract.rate;
            payout.fence = fence;
            entities.persist(payout);
        }

        @Transactional
        public void discard(String name) {
            entities.createQuery("delete from Settled where job = :name").setParameter("name", name).executeUpdate();
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void apart(Runnable work) {
            work.run();
        }
    }

    /** Spring Batch launches no job inside a transaction. */
    static class Launcher {
        @LeasedJob(name = "#{#name}", period = "2026-06", reads = "contract/*")
        public JobOutcome settle(String name, Handler<JobPeriod, Exception> code) throws Exception {
            code.handle(CurrentJob.get());
            return null;
        }
    }

    static ConfigurableApplicationContext start(Class<?>[] more, String... properties) {
        return new SpringApplicationBuilder(Distributor.class).sources(more).run(Stream.concat(Stream.of(properties),
                Stream.of("leasehold.answer-timeout=90s", "spring.datasource.url=" + System.getenv("DATABASE"),
                        "spring.batch.job.enabled=false", "spring.data.jpa.repositories.enabled=false",
                        "logging.level.root=WARN")).map(one -> "--" + one).toArray(String[]::new));
    }
}
