import java.lang.reflect.Proxy;
import java.sql.DriverManager;
import java.time.Duration;
import javax.sql.DataSource;
import leasehold.JobPeriod;
import leasehold.Leasehold;

/** The counterpart of job.py in plain Java, with a named loop. */
public final class PlainJob {
    public static void main(String[] words) throws Exception {
        var source = (DataSource) Proxy.newProxyInstance(PlainJob.class.getClassLoader(),
                new Class<?>[] {DataSource.class},
                (self, method, arguments) -> switch (method.getName()) {
                    case "hashCode" -> 0;
                    case "equals" -> self == arguments[0];
                    default -> DriverManager.getConnection(System.getenv("DATABASE"));
                });
        try (var client = Leasehold.builder().database(source).build()) {
            var outcome = client.job("java", words[0]).database(source).reads("java/*").ttl(Duration.ofSeconds(6))
                    .execute(job -> settle(job, Long.parseLong(words[1])));
            System.out.println("outcome " + outcome);
        }
    }

    private static void settle(JobPeriod job, long crashAt) {
        job.onStartOver(() -> job.connection().createStatement()
                .execute("DELETE FROM payout WHERE job = 'java' AND period = '" + job.period() + "'"));
        job.inChunks("pay", 0L, after -> {
            int paid = job.connection().createStatement().executeUpdate(
                    "INSERT INTO payout SELECT 'java', '%s', id, rate, %d FROM java_contract WHERE id BETWEEN %d AND %d"
                            .formatted(job.period(), job.fence(), after + 1, after + 10));
            if (after == crashAt) {
                Runtime.getRuntime().halt(137);
            }
            return paid == 0 ? null : after + 10;
        });
    }
}
