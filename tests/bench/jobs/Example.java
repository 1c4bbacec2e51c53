package shop;

import java.lang.management.ManagementFactory;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import leasehold.Leasehold;
import leasehold.Transfer;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.Assert;

/** Runs the code of examples/spring for example_costs.py, with the input and the output of example.py. */
@Configuration
class Example implements CommandLineRunner {
    private static final int THREADS = 8; // as in Transfers

    @Autowired ApplicationContext beans;

    /** Takes the place of JobPeriod in PlainRoyalties, which example_costs.py makes from the example's job. */
    record PlainJob(String period, TransactionTemplate transactions) {
        ZonedDateTime start() {
            return YearMonth.parse(period).atDay(1).atStartOfDay(ZoneId.of("Asia/Seoul"));
        }

        ZonedDateTime end() {
            return start().plusMonths(1);
        }

        void inChunks(Long first, UnaryOperator<Long> chunk) {
            Long position = first;
            while (position != null) {
                Long after = position;
                position = transactions.execute(status -> chunk.apply(after));
            }
        }

        void check(String name, BooleanSupplier check) {
            Assert.state(check.getAsBoolean(), name);
        }

        void total(String name, Runnable sum) {
            sum.run();
        }
    }

    @Bean
    @ConditionalOnProperty("spring.autoconfigure.exclude")
    static BeanDefinitionRegistryPostProcessor removeBeansThatNeedLeasehold() {
        // Only the examples of earlier releases have the controller.
        return registry -> Stream.of("transfers", "payoutController").filter(registry::containsBeanDefinition)
                .forEach(registry::removeBeanDefinition);
    }

    @Override
    public void run(String... arguments) {
        for (var input = new Scanner(System.in); input.hasNext();) {
            String verb = input.next();
            String month = input.next();
            long began = System.nanoTime();
            switch (verb) {
                case "settle" -> beans.getBean(Royalties.class).settle();
                case "settle_plainly" -> beans.getBean(PlainRoyalties.class)
                        .settle(new PlainJob(month, beans.getBean(TransactionTemplate.class)));
                case "send" -> send(month);
                case "send_plainly" -> sendPlainly(month);
                default -> throw new IllegalArgumentException(verb);
            }
            double seconds = (System.nanoTime() - began) / 1e9;
            System.gc();
            long heap = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
            System.out.println("done " + seconds + " " + (heap >> 20));
        }
    }

    private void send(String month) {
        String seal = beans.getBean(Leasehold.class).job("royalties", month).result().orElseThrow().seal();
        beans.getBean(JdbcTemplate.class).update("INSERT INTO approval VALUES (?, 'ann')", seal);
        beans.getBean(Transfers.class).release();
    }

    private void sendPlainly(String month) {
        ExecutorService threads = Executors.newFixedThreadPool(THREADS);
        List<CompletableFuture<Void>> payments = beans.getBean(Payouts.class).findAll().stream()
                .map(payout -> CompletableFuture.runAsync(() -> pay(month, payout), threads)).toList();
        threads.shutdown(); // It comes first, or a failed payment would keep the process from ending.
        payments.forEach(CompletableFuture::join);
    }

    private void pay(String month, Payout payout) {
        Bank bank = beans.getBean(Bank.class);
        long seller = payout.getSellerId();
        String reference = "plain/" + seller;
        var transfer = new Transfer(reference, month, Long.toString(seller), payout.getAmount(), reference);
        if (bank.find(transfer) == null) {
            bank.pay(beans.getBean(Sellers.class).findById(seller).orElseThrow().getAccount(), transfer);
        }
    }
}
