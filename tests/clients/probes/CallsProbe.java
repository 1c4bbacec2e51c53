package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Clock;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.StreamSupport;
import javax.sql.DataSource;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.link.Wire;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** CallsProbe real|kit URL: the Java side of jobs/callers.py. Each line of its input is a method and its arguments. */
public final class CallsProbe {
    private static final String KIND = "settlement";

    private final DataSource source;
    /** Null with the real coordinator. */
    private final TestLeasehold kit;
    private Clock clock = Clock.systemUTC();
    private Leasehold client;

    private CallsProbe(boolean isKit, String url) {
        source = new DriverManagerDataSource(url);
        kit = isKit ? new TestLeasehold() : null;
        connect();
    }

    public static void main(String[] words) throws Exception {
        var probe = new CallsProbe(words[0].equals("kit"), words[1]);
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            Object answer = probe.answer(StreamSupport.stream(Wire.JSON.readTree(line).spliterator(), false)
                    .map(JsonNode::textValue).toArray(String[]::new));
            System.out.println("answer " + Wire.JSON.writeValueAsString(answer));
        }
    }

    private void connect() {
        client = kit != null ? kit.newClient(Leasehold.builder()) : Leasehold.builder().clock(clock).build();
    }

    private Object answer(String[] words) throws Exception {
        String run = words[1];
        switch (words[0]) {
            case "call":
                return call(words[1], words[2].split(" "), List.of(words[3].split(" ")), words[4], words[5]);
            case "record":
                JobRow period = backend().jobs.read(null, KIND + "/" + run).get("");
                return period == null ? null : period.state();
            case "observe":
                LeaseRow lease = backend().decisions.rows.get(KIND + "/" + run);
                String report = kit.report(KIND, run);
                return Arrays.asList(kit.state(KIND, run), lease == null ? null : lease.code,
                        report == null ? null : report.split(":")[0]);
            case "clock":
                clock = Clock.offset(Clock.systemUTC(), Duration.ofSeconds(Long.parseLong(words[1])));
                connect();
                return null;
            case "lease":
                lease(run, words[2]);
                return null;
            case "move":
                move(KIND + "/" + run, KIND + "/" + words[2], words[3], words[4]);
                return null;
            default:
                kit.closePeriod(KIND, run);
                return null;
        }
    }

    private String call(String job, String[] period, List<String> options, String event, String tag) {
        JobCall call = period.length == 1 ? client.job(job, period[0]) : client.job(job,
                JobCalendar.of(Every.valueOf(period[0].toUpperCase(Locale.ROOT)), period[1],
                        period.length > 2 ? period[2] : "UTC").catchUp(100_000));
        call.database(source);
        if (options.contains("dated") || options.contains("slow")) {
            String total = options.contains("slow") ? "total + read_slowly()" : "total";
            call.watch("SELECT " + total + " FROM sales WHERE ? <> ''", span -> List.of(span.name()));
        } else {
            call.watch("SELECT total FROM sales");
        }
        for (String option : options) {
            switch (option) {
                case "output" -> call.output("paid.period");
                case "guarded" -> call.reads("contract/*");
                case "rates" -> call.watch("SELECT price FROM album");
                case "keep" -> call.keep("paid WHERE tag = 'kept'");
                case "version" -> call.version(1);
                case "newer" -> call.version(2);
                case "unready" -> call.readyWhen(any -> false);
                case "one" -> call.readyWhen(one -> one.name().equals(period[1]));
                case "after" -> call.after("never");
                default -> { }
            }
        }
        try {
            return call.execute(work -> {
                if (options.contains("discard")) {
                    work.onStartOver(() -> Dialect.query(work.connection(), "DELETE FROM paid"));
                }
                work.inChunks(0, after -> pay(work, after, event, job + "/" + work.period(), tag));
                if (options.contains("refuted")) {
                    work.check(() -> false);
                }
            }).name();
        } catch (LeaseException | ArithmeticException error) {
            System.out.println(error);
            return error.getClass().getSimpleName();
        } finally {
            if (event.equals("stop")) {
                connect();
            }
        }
    }

    private Integer pay(JobPeriod work, int after, String event, String run, String tag) throws SQLException {
        int paid = Integer.parseInt(Dialect.value(work.connection(), "SELECT count(*) FROM paid"));
        int done = event.equals("empty") ? after : paid;
        switch (event + " " + done) {
            case "throw 1" -> throw new ArithmeticException();
            case "stop 1" -> client.stopJobs(Duration.ZERO);
            case "cancel 3" -> client.cancel(KIND, run, "a test");
            case "edit 3" -> {
                try (Connection other = source.getConnection()) {
                    Dialect.query(other, "UPDATE sales SET total = total + 1");
                }
            }
            default -> { }
        }
        if (done >= 3) {
            return null;
        }
        if (!event.equals("empty")) {
            Dialect.query(work.connection(), "INSERT INTO paid VALUES (?, ?)", work.period(), tag);
        }
        return event.equals("recur") && done == 2 ? 1 : done + 1;
    }

    private void lease(String name, String state) {
        Run run = client.run(KIND, name).start();
        switch (state) {
            case "finished" -> run.finish();
            case "failed" -> run.fail("no", false);
            case "held" -> { }
            default -> run.release();
        }
        if (state.equals("cancelled")) {
            client.cancel(KIND, name, "a test");
        }
    }

    private void move(String from, String to, String state, String basis) {
        MemoryTable table = backend().jobs;
        table.read(null, from).forEach((part, row) -> table.insert(null, to, part, !part.isEmpty() ? row
                : new JobRow(row.fence(), row.commits(), state, row.position(),
                        Objects.requireNonNullElse(basis, row.basis()), row.fences())));
        table.ended(true);
    }

    private InProcess backend() {
        return (InProcess) client.backend;
    }
}
