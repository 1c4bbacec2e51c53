package shop;

import java.util.concurrent.atomic.AtomicInteger;
import leasehold.Every;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/**
 * An application with Spring Boot's one scheduler thread, for test_spring_plan.py to end. The first chunk of its job
 * waits until another task has run, and the third for a row in the table receipt.
 */
public final class Timers {
    private static final AtomicInteger TICKS = new AtomicInteger();

    @EnableScheduling
    static class Tasks {
        @Autowired JdbcTemplate jdbc;

        @Scheduled(fixedDelay = 20)
        public void tick() {
            TICKS.incrementAndGet();
        }

        @Scheduled(fixedDelay = 600_000)
        @LeasedJob(name = "${job}", every = Every.MONTH, first = "${first}", zone = "${zone:UTC}", ttl = "10m",
                reads = "contract/*", output = "${output:earning.period}")
        public void settle() {
            JobPeriod job = CurrentJob.get();
            job.inChunks(0, after -> {
                System.out.println("chunk at " + after);
                for (int ticks = TICKS.get(); after == 0 && TICKS.get() == ticks;) {
                    Thread.sleep(20);
                }
                while (after >= 20 && Books.OTHER.queryForList("SELECT 1 FROM receipt").isEmpty()) {
                    Thread.sleep(20);
                }
                return jdbc.update("INSERT INTO earning SELECT ?, id, rate FROM contract WHERE id > ? AND id <= ?",
                        job.period(), after, after + 10) == 0 ? null : after + 10;
            });
        }
    }

    public static void main(String[] properties) {
        Earnings.createTables();
        var beans = Distributor.start(new Class<?>[] {Tasks.class}, properties);
        beans.addApplicationListener(event -> System.out.println(event.getClass().getSimpleName()));
    }
}
