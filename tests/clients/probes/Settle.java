import java.lang.reflect.Proxy;
import java.sql.DriverManager;
import java.time.Duration;
import javax.sql.DataSource;
import leasehold.BasisChangedException;
import leasehold.Leasehold;

/** The Java counterpart of settle.py. */
public final class Settle {
    public static void main(String[] words) throws Exception {
        var source = (DataSource) Proxy.newProxyInstance(Settle.class.getClassLoader(),
                new Class<?>[] {DataSource.class},
                (self, method, arguments) -> switch (method.getName()) {
                    case "hashCode" -> 0;
                    case "equals" -> self == arguments[0];
                    default -> DriverManager.getConnection(System.getenv("DATABASE"));
                });
        int status = 0;
        try (var client = Leasehold.builder().database(source).build()) {
            var start = client.run("settlement", words[0]).ttl(Duration.ofSeconds(6)).waitUpTo(Duration.ofMinutes(2));
            start = words[1].isEmpty() ? start : start.resources(words[1]);
            try (var run = (words[2].isEmpty() ? start : start.watch(words[2])).start()) {
                for (int chunk = 1; chunk <= Integer.parseInt(words[3]); chunk++) {
                    String key = "chunk-" + chunk;
                    String row = "('" + words[0] + "', " + chunk + ", " + run.fence() + ")";
                    run.transaction(source, connection -> {
                        if (run.once(connection, key)) {
                            connection.createStatement().execute("INSERT INTO payout VALUES " + row);
                        }
                    });
                }
                switch (words[4]) {
                    case "crash" -> Runtime.getRuntime().halt(137);
                    case "fail" -> status = 1;
                    default -> run.finish();
                }
            }
        } catch (BasisChangedException changed) {
            status = 65;
        }
        System.exit(status);
    }
}
