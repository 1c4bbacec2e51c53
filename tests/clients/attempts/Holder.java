package payouts;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import javax.sql.DataSource;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.RefusedException;
import leasehold.Run;
import leasehold.RunBuilder;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * A run that a test steers over a socket; see holders.py. The first line has its options. Each further line is SQL,
 * "commit", "finish", or begins a transaction: "spring" one of Spring's, and "plain" one of {@link Run#transaction}.
 */
public final class Holder {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Set<String> CONFLICTS = Set.of("40001", "40P01");

    private final ApplicationContext beans;
    private final BufferedReader input;
    private final OutputStream output;

    @EnableAutoConfiguration
    static class Beans {}

    private Holder(ApplicationContext beans, Socket socket) throws IOException {
        this.beans = beans;
        input = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
        output = socket.getOutputStream();
    }

    private void serve() throws IOException {
        try {
            options(JSON.readTree(read())).execute(this::work);
            say(Map.of());
        } catch (Exception error) {
            say(Map.of("error", error.toString(), "cause", causeOf(error)));
        }
    }

    private RunBuilder options(JsonNode call) {
        RunBuilder options = beans.getBean(Leasehold.class).run("settlement", call.get("name").asText())
                .requireGuarded(true).waitUpTo(Duration.ofSeconds(call.get("wait").asInt()));
        call.get("resources").forEach(resource -> options.resources(resource.asText()));
        return call.get("stalls").asBoolean() ? options.ttl(Duration.ofSeconds(1)).timeout(Duration.ofMillis(1))
                : options;
    }

    private void work(Run run) throws Exception {
        say(Map.of("fence", run.fence()));
        for (String line = read(); !line.equals("finish"); line = read()) {
            if (line.equals("spring")) {
                new TransactionTemplate(beans.getBean(PlatformTransactionManager.class)).execute(
                        status -> Call.unchecked(() -> executeUntilCommit(beans.getBean(JdbcTemplate.class))));
            } else {
                run.transaction(beans.getBean(DataSource.class), connection ->
                        executeUntilCommit(new JdbcTemplate(new SingleConnectionDataSource(connection, true))));
            }
            say(Map.of());
        }
    }

    private Object executeUntilCommit(JdbcTemplate jdbc) throws IOException {
        say(Map.of());
        for (String line = read(); !line.equals("commit"); line = read()) {
            if (line.startsWith("SELECT")) {
                say(Map.of("rows", jdbc.query(line, (row, number) -> {
                    Object[] values = new Object[row.getMetaData().getColumnCount()];
                    for (int i = 0; i < values.length; i++) {
                        values[i] = row.getObject(i + 1);
                    }
                    return values;
                })));
            } else {
                jdbc.update(line);
                say(Map.of("rows", List.of()));
            }
        }
        return null;
    }

    /** Empty for an error that no holder should get. */
    private static String causeOf(Throwable error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause instanceof SQLException sql && CONFLICTS.contains(String.valueOf(sql.getSQLState()))) {
                return "deadlock";
            }
        }
        return error instanceof RefusedException refusal ? refusal.outcome()
                : error instanceof LeaseException && error.getClass() != LeaseException.class
                ? error.getClass().getSimpleName().replace("Exception", "") : "";
    }

    private String read() throws IOException {
        String line = input.readLine();
        if (line == null) {
            throw new EOFException("the test has given up the run");
        }
        return line;
    }

    private void say(Map<String, ?> answer) throws IOException {
        output.write((JSON.writeValueAsString(answer) + "\n").getBytes(StandardCharsets.UTF_8));
    }

    public static void main(String[] words) throws IOException {
        PrintStream output = System.out;
        System.setOut(System.err); // for the log
        ApplicationContext beans = new SpringApplicationBuilder(Beans.class).properties(
                "spring.datasource.url=" + System.getenv("DATABASE"), "leasehold.database=dataSource",
                "spring.autoconfigure.exclude=" + Jobs.JPA_CONFIGURATION, "spring.data.jpa.repositories.enabled=false",
                "logging.level.root=WARN").run();
        try (var server = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            output.println(JSON.createObjectNode().put("what", "started").put("port", server.getLocalPort())
                    .put("holder", beans.getBean(Leasehold.class).holder()));
            while (true) {
                Socket socket = server.accept();
                new Thread(() -> Call.unchecked(() -> {
                    try (socket) {
                        new Holder(beans, socket).serve();
                        return null;
                    }
                })).start();
            }
        }
    }
}
