package year;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Random;
import leasehold.BankUnavailableException;
import leasehold.Every;
import leasehold.Item;
import leasehold.JobCalendar;
import leasehold.JobPeriod;
import leasehold.Leasehold;
import leasehold.Sender;
import leasehold.Transfer;
import leasehold.TransferRefusedException;
import leasehold.spring.CurrentJob;
import leasehold.spring.ItemHandler;
import leasehold.spring.LeasedJob;
import leasehold.spring.Seal;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** A host of test_random_year.py in Spring. On a timer, it settles and releases months. Its worker sends them. */
@SpringBootConfiguration
@EnableAutoConfiguration
public class Host {
    private static final String SELLER = "FLOOR((contract_id + 1) / 2)";
    private static final String CURRENCY = "CASE MOD(contract_id, 2) WHEN 1 THEN 'KRW' ELSE 'USD' END";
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
                seal = @Seal(payee = SELLER, amount = "amount", currency = CURRENCY),
                ttl = "4s", waitUpTo = "5s", version = 1)
        public void settleOld(int loops, Random random) {
            settle(1, loops, random);
        }

        @LeasedJob(name = "${JOB}", every = Every.MONTH, first = "${FIRST}", zone = "UTC", lateAfter = "0s",
                reads = "contract/*", watch = SALES, output = {"royalty.period", "summary.period"}, ready = IS_IMPORTED,
                seal = @Seal(payee = SELLER, amount = "amount", currency = CURRENCY),
                ttl = "4s", waitUpTo = "5s", version = 2)
        public void settleNew(int loops, Random random) {
            settle(2, loops, random);
        }

        public void release(Leasehold leasehold) {
            String name = System.getenv("JOB");
            var months = JobCalendar.of(Every.MONTH, System.getenv("FIRST"), "UTC").lateAfter(Duration.ZERO);
            leasehold.job(name + "-transfers", months).after(name).ttl(Duration.ofSeconds(4)).release(name,
                    result -> !jdbc.queryForList("SELECT 1 FROM approved WHERE seal = ?", result.seal()).isEmpty());
        }

        @ItemHandler(kind = "${JOB}", concurrency = "2")
        public void send(Item item) {
            Sender sender = new Sender(transfer -> callBank(transfer, "POST"))
                    .hold((connection, one) -> jdbc.queryForList(
                            "SELECT 1 FROM on_hold WHERE period = ? AND seller = ?",
                            one.period(), Long.valueOf(one.payee())).isEmpty() ? null : "unverified")
                    .record((connection, one, receipt) -> jdbc.update("INSERT INTO transfer VALUES (?, ?)", rowOf(one)))
                    .returned((connection, one, reason) ->
                            jdbc.update("DELETE FROM transfer WHERE period = ? AND contract_id = ?", rowOf(one)));
            (item.name().endsWith("KRW") ? sender.find(transfer -> callBank(transfer, "GET")) : sender).handle(item);
        }

        public void takeNotices(Leasehold leasehold, TransactionTemplate transactions, Random random) {
            for (int number : List.of(-3, -2, -1, random.nextInt(1000))) {
                try {
                    String[] notice = String.valueOf(askBank("notice=" + number, "GET")).split(" ");
                    if (notice.length == 2) {
                        transactions.executeWithoutResult(
                                any -> leasehold.outbox(System.getenv("JOB")).recordReturn(notice[0], notice[1], null));
                    }
                } catch (IOException | InterruptedException error) {
                    throw new IllegalStateException(error);
                }
            }
        }

        private static Object[] rowOf(Transfer one) {
            return new Object[] {one.period(),
                2 * Long.parseLong(one.payee()) - ("KRW".equals(one.currency()) ? 1 : 0)};
        }

        private String callBank(Transfer one, String method) throws IOException, InterruptedException {
            return askBank("reference=" + one.reference() + (!method.equals("POST") ? ""
                    : "&key=" + one.key() + "&amount=" + one.amount() + "&currency=" + one.currency()), method);
        }

        private String askBank(String query, String method) throws IOException, InterruptedException {
            URI address = URI.create(System.getenv("BANK") + "?" + query);
            var request = HttpRequest.newBuilder(address).method(method, HttpRequest.BodyPublishers.noBody());
            HttpResponse<String> answer = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
            return switch (answer.statusCode()) {
                case 200 -> answer.body();
                case 404 -> null;
                case 402 -> throw new TransferRefusedException(answer.body());
                case 503 -> throw new BankUnavailableException(answer.body());
                default -> throw new IOException(answer.body());
            };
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
        var beans = SpringApplication.run(Host.class, "--spring.datasource.url=" + System.getenv("DATABASE"),
                "--spring.datasource.hikari.connection-timeout=2000", "--leasehold.answer-timeout=90s",
                "--logging.level.root=WARN");
        Jobs jobs = beans.getBean(Jobs.class);
        Runnable settle =
                arguments[1].equals("1") ? () -> jobs.settleOld(loops, random) : () -> jobs.settleNew(loops, random);
        Leasehold client = beans.getBean(Leasehold.class);
        Runnable notices = () -> jobs.takeNotices(client, beans.getBean(TransactionTemplate.class), random);
        while (true) {
            for (Runnable job : List.of(settle, () -> jobs.release(client), notices)) {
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
