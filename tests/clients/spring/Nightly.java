package nightly;

import java.util.concurrent.CountDownLatch;
import leasehold.spring.CurrentRun;
import leasehold.spring.Leased;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.annotation.Transactional;

/** A scheduled run that is still working when the application shuts down. See test_virtual_threads.py. */
@EnableAutoConfiguration
@EnableScheduling
public class Nightly {
    private static final CountDownLatch CLOSING = new CountDownLatch(1);
    private static final long WORK_MS = 5000; // longer than a shutdown that does not wait

    public static class Job {
        @Autowired JdbcTemplate jdbc;

        @Scheduled(fixedRate = 3_600_000) // with fixedDelay, Spring's scheduler may wait by itself
        @Leased(kind = "settlement", name = "${run}")
        @Transactional
        public void atFixedRate() throws InterruptedException {
            System.out.println("began on " + Thread.currentThread());
            CLOSING.await();
            Thread.sleep(WORK_MS);
            jdbc.update("INSERT INTO payout (name) VALUES (?)", CurrentRun.get().name());
        }
    }

    @EventListener(ContextClosedEvent.class)
    void onClose() {
        CLOSING.countDown();
    }

    public static void main(String[] words) {
        new SpringApplicationBuilder(Nightly.class, Job.class).properties("spring.main.keep-alive=true").run(words);
    }
}
