import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import leasehold.BankUnavailableException;
import leasehold.Deleter;
import leasehold.Every;
import leasehold.FileColumns;
import leasehold.JobCalendar;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.PeriodResult;
import leasehold.Sender;
import leasehold.Store;
import leasehold.Transfer;
import leasehold.TransferRefusedException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** The counterpart of money.py in plain Java. */
public final class Money {
    private static final JdbcTemplate JDBC = new JdbcTemplate(new DriverManagerDataSource(System.getenv("DATABASE")));
    private static final Leasehold CLIENT = Leasehold.builder().database(JDBC.getDataSource()).build();

    private Money() {}

    public static void main(String[] places) throws Exception {
        var lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            try {
                System.out.println("outcome " + call(line.split(" "), places[0], Path.of(places[1])));
            } catch (LeaseException error) {
                System.out.println("outcome " + error.getClass().getSimpleName() + " " + error.getMessage());
            }
        }
        CLIENT.close();
    }

    private static Object call(String[] words, String bank, Path store) throws SQLException {
        switch (words[0]) {
            case "settle":
                return settle(words[1], words[2], words.length > 3);
            case "settle_months":
                return settleMonths(words[1]);
            case "release_months":
                return CLIENT.job("send-monthly", JobCalendar.of(Every.MONTH, words[1], "UTC")).after("monthly")
                        .release("transfers", Money::isApproved);
            case "approve":
                String job = words.length > 2 ? words[2] : "royalties";
                String seal = CLIENT.job(job, words[1]).sealedList().orElseThrow().seal();
                JDBC.update("INSERT INTO approval VALUES (?)", seal);
                return seal;
            case "release":
                return CLIENT.job("send-royalties", words[1]).after("royalties")
                        .release("transfers", Money::isApproved);
            case "notice":
                try (Connection connection = JDBC.getDataSource().getConnection()) {
                    connection.setAutoCommit(false);
                    CLIENT.outbox("transfers").recordReturn(connection, words[1], words[2], "closed");
                    connection.commit();
                }
                return null;
            case "delete":
                try (Connection connection = JDBC.getDataSource().getConnection()) {
                    connection.setAutoCommit(false);
                    CLIENT.outbox("files").enqueue(connection, words[1], null, Duration.ZERO);
                    connection.commit();
                }
                return null;
            default:
                CLIENT.worker("files").startBatches(new Deleter(new FileColumns().holding("document.file"),
                        Store.of(store)).quarantine(Duration.ofDays(30)));
                return CLIENT.worker("transfers").start(new Sender(transfer -> send(bank, transfer))
                        .payee("contract_id").hold(Money::hold)
                        .record((connection, transfer, receipt) -> book(connection, transfer, transfer.amount()))
                        .returned((connection, transfer, reason) ->
                                book(connection, transfer, transfer.amount().negate())));
        }
    }

    private static JobOutcome settle(String period, String label, boolean crashes) {
        return CLIENT.job("royalties", period).reads().output("payout.period")
                .watch("SELECT * FROM earning WHERE period = ?", period)
                .seal("contract_id", "SUM(amount)").currency("currency").execute(job -> job.inChunks(0, page -> {
                    if (crashes && page > 0) {
                        throw new LeaseException("crashed");
                    }
                    try (PreparedStatement copy = job.connection().prepareStatement("INSERT INTO payout SELECT period, "
                            + "contract_id, amount, currency, ? FROM earning WHERE period = ? AND page = " + page)) {
                        copy.setString(1, label);
                        copy.setString(2, period);
                        return copy.executeUpdate() == 0 ? null : page + 1;
                    }
                }));
    }

    private static JobOutcome settleMonths(String first) {
        return CLIENT.job("monthly", JobCalendar.of(Every.MONTH, first, "UTC")).reads().output("payout.period")
                .watch("SELECT * FROM earning WHERE period = ?", month -> List.of(month.name()))
                .seal("contract_id", "SUM(amount)").currency("currency").execute(job -> job.step("pay", () -> {
                    try (PreparedStatement copy = job.connection().prepareStatement("INSERT INTO payout SELECT period, "
                            + "contract_id, amount, currency, 'any' FROM earning WHERE period = ?")) {
                        copy.setString(1, job.period());
                        copy.executeUpdate();
                    }
                }));
    }

    private static boolean isApproved(PeriodResult result) {
        return !JDBC.queryForList("SELECT 1 FROM approval WHERE seal = ?", result.seal()).isEmpty();
    }

    private static String hold(Connection connection, Transfer transfer) throws SQLException {
        try (PreparedStatement query = connection.prepareStatement("SELECT 1 FROM on_hold WHERE payee = ?")) {
            query.setString(1, transfer.payee());
            return query.executeQuery().next() ? "unverified" : null;
        }
    }

    private static void book(Connection connection, Transfer transfer, BigDecimal amount) throws SQLException {
        try (PreparedStatement insert = connection.prepareStatement("INSERT INTO ledger VALUES (?, ?)")) {
            insert.setString(1, transfer.payee());
            insert.setBigDecimal(2, amount);
            insert.executeUpdate();
        }
    }

    private static String send(String bank, Transfer transfer) throws IOException {
        var request = (HttpURLConnection) URI.create(bank + "?reference=" + transfer.reference() + "&key="
                + transfer.key() + "&amount=" + transfer.amount()).toURL().openConnection(Proxy.NO_PROXY);
        request.setDoOutput(true);
        request.setFixedLengthStreamingMode(0); // otherwise the JDK repeats a request that got no answer
        return switch (request.getResponseCode()) {
            case 200 -> new String(request.getInputStream().readAllBytes());
            case 402 -> throw new TransferRefusedException("refused");
            case 503 -> throw new BankUnavailableException("unavailable");
            default -> throw new IOException("no answer");
        };
    }
}
