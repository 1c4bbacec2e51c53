package shop;

import java.util.List;
import java.util.Random;
import org.springframework.jdbc.core.JdbcTemplate;

/** A host of test_random_jobs.py: on a timer, it calls the job of each month in the table `calendar`. */
public final class Host {
    public static void main(String[] seed) throws InterruptedException {
        var beans = Distributor.start(new Class<?>[0], "ttl=4s", "wait=5s",
                "spring.datasource.hikari.connection-timeout=2000");
        var royalties = beans.getBean(Distributor.Royalties.class);
        var jdbc = beans.getBean(JdbcTemplate.class);
        var random = new Random(Long.parseLong(seed[0]));
        while (true) {
            try {
                for (String month : jdbc.queryForList("SELECT job FROM calendar", String.class)) {
                    int size = 3 + random.nextInt(10);
                    royalties.settle(month, job -> {
                        job.onStartOver(() -> {
                            royalties.discard(month);
                            jdbc.update("INSERT INTO audit VALUES (?)", month);
                        });
                        job.inChunks(0, after -> {
                            List<Distributor.Contract> page = royalties.page(after, size);
                            page.forEach(contract -> royalties.pay(month, contract, job.fence()));
                            Thread.sleep(20L * size);
                            return page.isEmpty() ? null : page.get(page.size() - 1).id;
                        });
                    });
                }
            } catch (Exception error) {
                System.out.println(error);
            }
            Thread.sleep(500);
        }
    }
}
