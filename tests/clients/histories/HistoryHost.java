package histories;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.zaxxer.hikari.HikariDataSource;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.math.BigDecimal;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import leasehold.BankUnavailableException;
import leasehold.Item;
import leasehold.Leasehold;
import leasehold.Sender;
import leasehold.Transfer;
import leasehold.TransferCancelledException;
import leasehold.TransferRefusedException;
import leasehold.Worker;

/** HistoryHost DATABASE BANK: the twin of history_host.py. It also runs with the client of the latest release. */
public final class HistoryHost extends HikariDataSource {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String PERIOD = "2026-06";
    private static final boolean IS_RELEASED_CLIENT = Sender.class.getResource("Sender$DatedLookup.class") == null;

    /** The Sender does not catch it, so the attempt writes and reports nothing more, as if its process had died. */
    private static final class Crash extends Error {}

    private record Attempt(List<String> faults, AtomicInteger commits) {}

    private final ThreadLocal<Attempt> attempt = new ThreadLocal<>();
    private final String bank;
    private final Leasehold client;
    private volatile Map<String, List<String>> faults = Map.of();
    private Worker worker;

    private HistoryHost(String database, String bank) {
        setJdbcUrl(database);
        this.bank = bank;
        client = Leasehold.builder().database(this).answerTimeout(Duration.ofSeconds(90)).build();
    }

    public static void main(String[] words) throws Exception {
        var answers = System.out;
        System.setOut(System.err);
        var host = new HistoryHost(words[0], words[1]);
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                answers.println("answer " + JSON.writeValueAsString(host.answer(JSON.readTree(line))));
            }
        } finally {
            answers.close();
        }
    }

    private Object answer(JsonNode words) throws SQLException {
        return switch (words.get(0).asText()) {
            case "compute" -> compute();
            case "release" -> client.job("send", PERIOD).after("pay").release("transfers", result -> true);
            case "notice" -> notice(words.get(1).asText(), words.get(2).asText());
            case "start_worker" -> {
                faults = JSON.convertValue(words.get(1), new TypeReference<>() {});
                worker = client.worker("transfers").concurrency(4).prefetch(32).start(this::handle);
                yield null;
            }
            case "start_rechecks" -> {
                faults = JSON.convertValue(words.get(1), new TypeReference<>() {});
                worker = client.worker("transfers").start(senderWithoutBank());
                yield null;
            }
            default -> {
                worker.close();
                yield null;
            }
        };
    }

    private Object compute() {
        String insert = "INSERT INTO payout (period, payee, currency, amount) SELECT ?, earning.* FROM earning";
        return client.job("pay", PERIOD).watch("SELECT * FROM earning").output("payout.period")
                .seal("payee", "amount").currency("currency").execute(job -> job.inChunks(0, after -> {
                    execute(job.connection(), insert, PERIOD);
                    return null;
                }));
    }

    private boolean notice(String reference, String receipt) throws SQLException {
        try (Connection connection = getConnection()) {
            connection.setAutoCommit(false);
            client.outbox("transfers").recordReturn(connection, reference, receipt, "no such account");
            connection.commit();
            return true;
        } catch (IllegalArgumentException unknown) {
            return false;
        }
    }

    private void handle(Item item) {
        String account = item.name().split("/", 4)[3];
        attempt.set(new Attempt(faults.getOrDefault(account, List.of()), new AtomicInteger()));
        Sender sender = new Sender(one -> callBank("/send?key=" + one.key() + "&amount=" + one.amount(), one))
                .hold((connection, one) -> hold())
                .record((connection, one, receipt) -> book(connection, one, one.amount(), receipt, "record-fails"))
                .returned((connection, one, reason) ->
                        book(connection, one, one.amount().negate(), null, "returned-fails"));
        if (account.startsWith("keys")) {
            sender = sender.keysLast(Duration.ofDays(1));
        } else if (account.startsWith("lookup")) {
            sender = IS_RELEASED_CLIENT ? sender.find(one -> find(one, Instant.EPOCH)) : sender.findSince(this::find);
        }
        sender.handle(item);
    }

    /** Only a worker whose handler is a Sender rechecks holds. */
    private Sender senderWithoutBank() {
        return new Sender(HistoryHost::unavailable).find(HistoryHost::unavailable)
                .hold((connection, one) -> withFaultsOf(one).hold())
                .record((connection, one, receipt) ->
                        withFaultsOf(one).book(connection, one, one.amount(), receipt, "record-fails"))
                .returned((connection, one, reason) ->
                        withFaultsOf(one).book(connection, one, one.amount().negate(), null, "returned-fails"));
    }

    private static String unavailable(Transfer transfer) {
        throw new BankUnavailableException("closed for " + transfer.payee());
    }

    /** A commit has no faults here, because the thread may already have counted those of another transfer. */
    private HistoryHost withFaultsOf(Transfer transfer) {
        List<String> own = faults.getOrDefault(transfer.payee() + "/" + transfer.currency(), List.of());
        List<String> kept = own.stream().filter(fault -> !fault.matches(".*-[0-9]")).toList();
        attempt.set(new Attempt(kept, new AtomicInteger()));
        return this;
    }

    private String find(Transfer transfer, Instant since) throws IOException {
        return callBank("/find?since=" + since.getEpochSecond(), transfer);
    }

    private String hold() throws SQLException {
        failAt("hold-fails");
        if (has("hold-cancels")) {
            throw new TransferCancelledException("void");
        }
        return has("held") ? "under review" : null;
    }

    private void book(Connection connection, Transfer transfer, BigDecimal amount, String receipt, String fault)
            throws SQLException {
        execute(connection, "INSERT INTO ledger VALUES (?, ?, ?)", accountOf(transfer), amount, receipt);
        execute(connection, "UPDATE payout SET is_paid = ? WHERE payee = ? AND currency = ?", amount.signum() > 0,
                transfer.payee(), transfer.currency());
        failAt(fault);
    }

    private String callBank(String path, Transfer transfer) throws IOException {
        URI uri = URI.create(bank + path + "&account=" + accountOf(transfer) + "&reference=" + transfer.reference());
        var request = (HttpURLConnection) uri.toURL().openConnection(java.net.Proxy.NO_PROXY);
        try {
            if (request.getResponseCode() == 423 && !IS_RELEASED_CLIENT) {
                throw BankUnavailableException.withNewKey("outside business hours");
            }
            return switch (request.getResponseCode()) {
                case 200 -> new String(request.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
                case 404 -> null;
                case 402 -> throw new TransferRefusedException("no such account");
                case 423, 503 -> throw new BankUnavailableException("later");
                default -> throw new IOException("timed out");
            };
        } finally {
            request.disconnect();
        }
    }

    @Override
    public Connection getConnection() throws SQLException {
        Connection real = super.getConnection();
        InvocationHandler handler = (proxy, method, arguments) -> {
            if (method.getName().equals("commit") && attempt.get() != null) {
                commit(real);
                return null;
            }
            try {
                return method.invoke(real, arguments);
            } catch (InvocationTargetException error) {
                throw error.getCause();
            }
        };
        return (Connection) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {Connection.class},
                handler);
    }

    private void commit(Connection connection) throws SQLException {
        int number = attempt.get().commits().incrementAndGet();
        failAt("outage");
        if (has("crash-before-" + number)) {
            connection.rollback();
            throw new Crash();
        }
        connection.commit();
        if (has("crash-after-" + number)) {
            throw new Crash();
        }
        failAt("no-reply-" + number);
    }

    private boolean has(String fault) {
        return attempt.get().faults().contains(fault);
    }

    private void failAt(String fault) throws SQLException {
        if (has(fault)) {
            throw new SQLException(fault);
        }
    }

    private static String accountOf(Transfer transfer) {
        return transfer.payee() + "/" + transfer.currency();
    }

    private static void execute(Connection connection, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            for (int at = 0; at < values.length; at++) {
                statement.setObject(at + 1, values[at]);
            }
            statement.execute();
        }
    }
}
