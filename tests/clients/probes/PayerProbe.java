package payer;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.zaxxer.hikari.HikariDataSource;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import leasehold.BankUnavailableException;
import leasehold.Every;
import leasehold.JobCalendar;
import leasehold.JobCall;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.Sender;
import leasehold.TestLeasehold;
import leasehold.Transfer;
import leasehold.TransferCancelledException;
import leasehold.TransferRefusedException;
import leasehold.Worker;
import leasehold.internal.jdbc.Dialect;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** PayerProbe real|kit URL BANK: the Java side of money/payers.py. Each line of its input is a call of a method. */
public final class PayerProbe {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final String bank;
    private final DataSource source;
    /** Null with the real coordinator. */
    private final TestLeasehold kit;
    private final Leasehold client;
    private final List<Worker> workers = new ArrayList<>();
    private final Set<String> tried = ConcurrentHashMap.newKeySet();

    private PayerProbe(boolean isKit, DataSource source, String bank) {
        this.bank = bank;
        this.source = source;
        kit = isKit ? new TestLeasehold(Leasehold.builder().database(source)) : null;
        client = isKit ? kit.client()
                : Leasehold.builder().database(source).answerTimeout(Duration.ofSeconds(90)).build();
    }

    public static void main(String[] words) throws Exception {
        var answers = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        var pool = new HikariDataSource();
        pool.setJdbcUrl(words[1]);
        pool.addDataSourceProperty("useLocalSessionState", "true"); // or the pool makes a read-only session writable
        DataSource source = words[0].equals("pool") ? pool : new DriverManagerDataSource(words[1]);
        var probe = new PayerProbe(words[0].equals("kit"), source, words[2]);
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            answers.println("answer " + JSON.writeValueAsString(probe.answer(JSON.readTree(line))));
        }
    }

    private Object answer(JsonNode words) throws Exception {
        String name = words.path(1).asText();
        String second = words.path(2).asText();
        switch (words.get(0).asText()) {
            case "compute":
                return outcome(() -> compute(job(name, second), words.get(3)));
            case "release":
                JobCall call = job(name, second);
                return outcome(() -> call.after(words.get(3).asText()).release(words.get(4).asText(),
                        result -> List.of("*", result.seal()).contains(words.get(5).asText())));
            case "result":
                return client.job(name, second).result().orElse(null);
            case "work":
                work(name, second, words.path(3).asBoolean());
                return null;
            case "notice":
                try (Connection connection = source.getConnection()) {
                    connection.setAutoCommit(false);
                    client.outbox(name).recordReturn(connection, second, words.get(3).asText(), "closed");
                    connection.commit();
                    return null;
                } catch (LeaseException error) {
                    return error.getMessage();
                }
            case "operate":
                return operate(name, second, words.get(3).asText());
            default:
                workers.forEach(Worker::close);
                workers.clear();
                return null;
        }
    }

    /** A period with a space is a calendar's length and first period. */
    private JobCall job(String name, String period) {
        String[] words = period.split(" ");
        if (words.length == 1) {
            return client.job(name, period);
        }
        return client.job(name, JobCalendar.of(Every.valueOf(words[0].toUpperCase(Locale.ROOT)), words[1], "UTC"));
    }

    private static String outcome(Callable<JobOutcome> call) throws Exception {
        try {
            return call.call().name().toLowerCase(Locale.ROOT);
        } catch (LeaseException | ArithmeticException error) {
            return error.getClass().getSimpleName().replace("Exception", "") + ": " + error.getMessage();
        }
    }

    private JobOutcome compute(JobCall call, JsonNode options) {
        call.watch("SELECT * FROM earning").version(options.path("version").asInt());
        if (options.has("follow")) {
            call.after(options.get("follow").asText());
        }
        call.output(options.has("follow") ? "statement.period" : "royalty.period");
        if (options.has("keep")) {
            call.keep(options.get("keep").asText());
        }
        List<String> seal = new ArrayList<>();
        options.path("seal").forEach(column -> seal.add(column.asText()));
        if (!seal.isEmpty()) {
            call.seal(seal.get(0), seal.get(1), seal.stream().skip(2).toArray(String[]::new))
                    .currency(options.path("currency").textValue());
        }
        return call.execute(job -> {
            if (options.has("discard")) {
                job.onStartOver(() -> Dialect.query(job.connection(), options.get("discard").asText()));
            }
            job.inChunks(0, after -> pay(job, after, options));
            if (!seal.isEmpty()) {
                job.total("payees",
                        () -> Long.valueOf(Dialect.value(job.connection(), "SELECT count(*) FROM royalty")));
            }
        });
    }

    private static Integer pay(JobPeriod job, int after, JsonNode options) throws SQLException {
        if (options.path("crash").asBoolean() && after > 0) {
            throw new ArithmeticException();
        }
        if (options.path("unprotected").asBoolean()) {
            Dialect.query(job.connection(), "SELECT factor FROM exchange");
        }
        var page = Dialect.query(job.connection(), "SELECT * FROM earning WHERE id > ? ORDER BY id LIMIT 2", after);
        for (List<String> row : page) {
            String cents = row.get(2) != null && row.get(2).matches("\\d+") ? row.get(2) : "NULL";
            if (options.has("follow")) {
                Dialect.query(job.connection(), "INSERT INTO statement VALUES (?, " + row.get(0) + ")", job.period());
            } else {
                Dialect.query(job.connection(), "INSERT INTO royalty VALUES (?, ?, ?, " + cents + ", 'new')",
                        job.period(), row.get(1), row.get(2));
            }
        }
        return page.isEmpty() ? null : Integer.valueOf(page.get(page.size() - 1).get(0));
    }

    private void work(String kind, String lookup, boolean once) {
        Sender blind = new Sender(transfer -> callBank(transfer, "POST")).record((connection, transfer, receipt) -> {
            Dialect.query(connection, "INSERT INTO booked VALUES (?, ?, ?)", transfer.reference(),
                    transfer.amount().toPlainString(), receipt);
            if (transfer.payee().endsWith(".marks")) {
                Dialect.query(connection, "UPDATE royalty SET status = 'paid' WHERE payee = ?", transfer.payee());
            }
            if (transfer.payee().endsWith("broken")) {
                throw new ArithmeticException();
            }
        }).returned((connection, transfer, reason) -> {
            Dialect.query(connection, "INSERT INTO unbooked VALUES (?, ?)", transfer.reference(), reason);
            if (transfer.payee().endsWith("broken")) {
                throw new ArithmeticException();
            }
        }).hold(PayerProbe::hold);
        if (lookup.equals("direct")) {
            workers.add(client.worker(kind).concurrency(4).start(blind));
            return;
        }
        Sender keyed = blind.keysLast(Duration.ofDays(1));
        Sender asking = blind.find(transfer -> callBank(transfer, "GET"));
        workers.add(client.worker(kind).concurrency(4).start(item -> {
            if (!tried.add(item.name()) && once) {
                item.later(Duration.ofHours(1));
            }
            boolean asks = lookup.equals("yes") || lookup.equals("payee") && item.name().contains("asks");
            (asks ? asking : item.name().contains(".keys.") ? keyed : blind).handle(item);
        }));
    }

    private static String hold(Connection connection, Transfer transfer) throws SQLException {
        String payee = transfer.payee();
        if (payee.endsWith(".cancelled") || payee.endsWith(".unsure")) {
            throw payee.endsWith(".unsure") ? new ArithmeticException() : new TransferCancelledException("void");
        }
        boolean isHeld = Dialect.value(connection, "SELECT 1 FROM on_hold WHERE payee = ?", payee) != null;
        return isHeld || payee.endsWith(".held") ? "unverified" : null;
    }

    private String callBank(Transfer transfer, String method) throws IOException {
        String query = "?reference=" + URLEncoder.encode(transfer.reference(), StandardCharsets.UTF_8)
                + (method.equals("POST") ? "&key=" + transfer.key() + "&amount=" + transfer.amount() : "")
                + (method.equals("POST") && transfer.currency() != null ? "&currency=" + transfer.currency() : "");
        var request = (HttpURLConnection) URI.create(bank + query).toURL().openConnection(Proxy.NO_PROXY);
        request.setRequestMethod(method);
        if (method.equals("POST")) { // otherwise the JDK repeats a request that got no answer
            request.setDoOutput(true);
            request.setFixedLengthStreamingMode(0);
        }
        int status = request.getResponseCode();
        String text = new String((status == 200 ? request.getInputStream() : request.getErrorStream()).readAllBytes(),
                StandardCharsets.UTF_8);
        return switch (status) {
            case 200 -> text;
            case 404 -> null;
            case 402 -> throw new TransferRefusedException(text);
            case 423 -> throw BankUnavailableException.withNewKey(text);
            case 503 -> throw new BankUnavailableException(text);
            default -> throw new IOException(text);
        };
    }

    private String operate(String action, String kind, String name) {
        switch (action) {
            case "retry" -> kit.retry(kind, name);
            case "accept" -> kit.acceptChange(kind, name, "test");
            case "dismiss" -> kit.dismissDoubts(kind, name);
            default -> { } // this kit reads watched queries, so it needs no word of an edit
        }
        return kit.state(kind, name);
    }
}
