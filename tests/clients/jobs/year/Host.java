package year;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Clock;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Random;
import leasehold.Every;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;

/** A host of test_random_year.py in Spring. On a timer, it settles the months that are owed and sends their payouts. */
@SpringBootConfiguration
@EnableAutoConfiguration
public class Host {
    private static final String SALES = "SELECT contract_id, amount FROM sale WHERE period = #{#period}";
    private static final String IS_IMPORTED = "#{@jobs.count('imported', #period) > 0}";

    record Line(int contract, int amount, int rate) {}

    public static class Jobs {
        private final JdbcTemplate jdbc;
        private final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

        Jobs(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        public int count(String table, String period) {
            return jdbc.queryForObject("SELECT count(*) FROM " + table + " WHERE period = ?", Integer.class, period);
        }

        @LeasedJob(name = "${JOB}", every = Every.MONTH, first = "${FIRST}", zone = "UTC", lateAfter = "0s",
                reads = "contract/*", watch = SALES, output = {"royalty.period", "summary.period"}, ready = IS_IMPORTED,
                ttl = "4s", waitUpTo = "5s", version = 1)
        public void settleOld(int loops, Random random) {
            settle(1, loops, random);
        }

        @LeasedJob(name = "${JOB}", every = Every.MONTH, first = "${FIRST}", zone = "UTC", lateAfter = "0s",
                reads = "contract/*", watch = SALES, output = {"royalty.period", "summary.period"}, ready = IS_IMPORTED,
                ttl = "4s", waitUpTo = "5s", version = 2)
        public void settleNew(int loops, Random random) {
            settle(2, loops, random);
        }

        @LeasedJob(name = "${JOB}-transfers", every = Every.MONTH, first = "${FIRST}", zone = "UTC", lateAfter = "0s",
                after = "${JOB}", reads = {}, output = "transfer.period",
                ready = "#{@jobs.count('approved', #period) > 0}", ttl = "4s", waitUpTo = "5s")
        public void send() {
            JobPeriod job = CurrentJob.get();
            job.inChunks(0, after -> {
                List<Line> page = lines("SELECT contract_id, amount, rate FROM royalty WHERE period = ?"
                        + " AND contract_id > ? ORDER BY contract_id LIMIT 10", job.period(), after);
                for (Line line : page) {
                    URI key = URI.create(System.getenv("BANK") + "/" + job.period() + "/" + line.contract);
                    var amount = HttpRequest.BodyPublishers.ofString(Integer.toString(line.amount));
                    var request = HttpRequest.newBuilder(key).POST(amount);
                    if (http.send(request.build(), HttpResponse.BodyHandlers.discarding()).statusCode() != 200) {
                        throw new IllegalStateException("the bank has failed");
                    }
                    jdbc.update("INSERT INTO transfer VALUES (?, ?)", job.period(), line.contract);
                }
                return page.isEmpty() ? null : page.get(page.size() - 1).contract;
            });
        }

        private void settle(int formula, int loops, Random random) {
            JobPeriod job = CurrentJob.get();
            for (int i = 0; i < loops; i++) {
                int loop = i;
                job.inChunks("pay-" + loop, 0, after -> {
                    List<Line> page = lines("SELECT c.id, s.amount, c.rate FROM sale s JOIN contract c"
                            + " ON c.id = s.contract_id WHERE s.period = ? AND c.id > ? AND MOD(c.id, ?) = ?"
                            + " ORDER BY c.id LIMIT ?", job.period(), after, loops, loop, 2 + random.nextInt(5));
                    for (Line line : page) {
                        jdbc.update("INSERT INTO royalty VALUES (?, ?, ?, ?, ?)", job.period(), line.contract,
                                line.amount * line.rate + formula, line.rate, formula);
                        Thread.sleep(30);
                    }
                    return page.isEmpty() ? null : page.get(page.size() - 1).contract;
                });
            }
            job.step("summary", () -> jdbc.update(
                    "INSERT INTO summary SELECT period, sum(amount) FROM royalty WHERE period = ? GROUP BY period",
                    job.period()));
            job.check(() -> count("royalty", job.period()) == count("sale", job.period()));
        }

        private List<Line> lines(String query, Object... values) {
            return jdbc.query(query, (row, number) -> new Line(row.getInt(1), row.getInt(2), row.getInt(3)), values);
        }
    }

    @Bean
    Jobs jobs(JdbcTemplate jdbc) {
        return new Jobs(jdbc);
    }

    @Bean
    Clock clock(JdbcTemplate jdbc) {
        InstantSource table = () -> Instant.ofEpochSecond(jdbc.queryForObject("SELECT seconds FROM clock", Long.class));
        return table.withZone(ZoneOffset.UTC);
    }

    public static void main(String[] arguments) throws InterruptedException {
        var random = new Random(Long.parseLong(arguments[0]));
        int loops = Integer.parseInt(arguments[2]);
        Jobs jobs = SpringApplication.run(Host.class, "--spring.datasource.url=" + System.getenv("DATABASE"),
                "--spring.datasource.hikari.connection-timeout=2000", "--leasehold.answer-timeout=90s",
                "--logging.level.root=WARN").getBean(Jobs.class);
        Runnable settle =
                arguments[1].equals("1") ? () -> jobs.settleOld(loops, random) : () -> jobs.settleNew(loops, random);
        while (true) {
            for (Runnable job : List.of(settle, jobs::send)) {
                try {
                    job.run();
                } catch (RuntimeException error) {
                    System.out.println(error);
                }
            }
            Thread.sleep(500);
        }
    }
}
