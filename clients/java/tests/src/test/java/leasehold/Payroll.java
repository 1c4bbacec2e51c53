package leasehold;

import static leasehold.RuleTables.rows;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.zaxxer.hikari.HikariDataSource;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.backend.Backend;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.Application;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.ChunkEnd;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.SharedSql;
import leasehold.internal.link.Link;
import leasehold.internal.money.RedoDoubts;
import leasehold.internal.money.ReleasedTables;
import leasehold.internal.money.TransferTables;

/**
 * A job that copies earning to payout, its release, and a bank, as payroll.py has them for Python. The kit is the
 * coordinator, but the records are in real tables: in H2, unless the variable PAYROLL_DATABASE has another URL.
 */
final class Payroll implements AutoCloseable {
    static final String KIND = "settlement";
    static final String JUNE = "2026-06";
    static final String NAME = "pay/" + JUNE;
    static final String RUN = KIND + "/" + NAME;
    private static final String COLUMNS =
            "payee %s, amount decimal(12, 2), fee decimal(12, 2), currency varchar(9), note varchar(9)";
    private static final Map<String, String> TABLES = Map.of("earning", "id int, " + COLUMNS,
            "payout", "period varchar(9), " + COLUMNS, "advance", "payee %s, amount int",
            "statement", "period varchar(9), amount int");
    private static final long DAY_MS = Duration.ofDays(1).toMillis();
    static final HikariDataSource DATABASE = new HikariDataSource();

    static {
        String h2 = "jdbc:h2:mem:payroll;QUERY_CACHE_SIZE=100"; // By default, H2 would parse most statements anew.
        DATABASE.setJdbcUrl(Objects.toString(System.getenv("PAYROLL_DATABASE"), h2));
    }

    static final class Crash extends RuntimeException {}

    final Log log = new Log();
    final Traffic traffic = new Traffic();
    final TestLeasehold kit = new TestLeasehold();
    final InProcess backend = (InProcess) kit.client().backend;
    final Leasehold client;
    final List<Integer> positions = new ArrayList<>();
    final List<Transfer> bank = new ArrayList<>();
    /** What happens, once, at the end of the chunk that begins at a position. */
    final Map<Integer, Runnable> hooks = new HashMap<>();
    /** The item that a Sender has. */
    Item item;
    Runnable afterChunk = () -> { };
    /** These two note what the job shows to a rehearsal: the chunks that are about to commit, and its queries. */
    final List<ChunkEnd> chunkEnds = new CopyOnWriteArrayList<>();
    final Map<String, Boolean> isReadInChunk = new ConcurrentHashMap<>();
    /** H2 can tell neither its identity nor the ages of its tables, so a test may set these two. */
    String databaseIdentity;
    Set<String> leftOverPeriods = Set.of();

    /** A test sets this to let a job ask its database what it asks a server. */
    boolean isServer;

    Payroll() {
        this(true);
    }

    private Payroll(boolean hasRealTables) {
        client = new Leasehold(Leasehold.builder().database(DATABASE), hasRealTables ? withRealTables() : backend);
        String payee = Objects.toString(System.getenv("PAYROLL_PAYEE"), "varchar_ignorecase(40)");
        Stream.of(TABLES.keySet(), SharedSql.COLUMNS.keySet(), Set.of("leasehold_job")).flatMap(Set::stream)
                .forEach(table -> query("DROP TABLE IF EXISTS " + table));
        TABLES.forEach((table, columns) -> query("CREATE TABLE " + table + " (" + columns.formatted(payee) + ")"));
        query("INSERT INTO advance VALUES ('ann', 2), ('bo', 3)");
        earn("ann 1; bo 2; cy 3");
    }

    /** Returns a payroll whose records are in the kit's memory, as they are in an application's test. */
    static Payroll inMemory() {
        return new Payroll(false);
    }

    /** Each row's values, joined by spaces. */
    List<String> query(String sql, Object... values) {
        try (Connection connection = DATABASE.getConnection()) {
            return Dialect.query(connection, sql, values).stream().map(row -> String.join(" ", row)).toList();
        } catch (SQLException error) {
            throw new AssertionError(error);
        }
    }

    /** As seals.txt writes them. */
    void earn(String rows) {
        query("DELETE FROM earning");
        int id = 0;
        for (String row : rows.split("; ")) {
            List<String> words = RuleTables.words(row);
            Map<String, String> more = new HashMap<>(Map.of("fee", "0", "currency", "KRW", "note", "-"));
            words.stream().skip(2).forEach(word -> more.put(word.split("=")[0], word.split("=")[1]));
            query("INSERT INTO earning VALUES (" + ++id + ", " + Stream.of(words.get(0), words.get(1), more.get("fee"),
                    more.get("currency"), more.get("note"))
                    .map(value -> value.equals("-") ? "NULL" : "'" + value.replace('·', ' ') + "'")
                    .collect(Collectors.joining(", ")) + ")");
        }
    }

    JobCall job() {
        return client.job("pay", JUNE).reads("contract/*").output("payout.period");
    }

    Integer payNext(Connection connection, String period, int position) throws SQLException {
        positions.add(position);
        try (var copy = connection.prepareStatement("INSERT INTO payout SELECT '" + period + "', payee, amount, fee, "
                + "currency, note FROM earning WHERE id = " + (position + 1))) {
            int count = copy.executeUpdate();
            Objects.requireNonNullElse(hooks.remove(position), () -> { }).run();
            return count == 0 ? null : position + 1;
        }
    }

    void pay(JobPeriod job) {
        job.inChunks(0, position -> payNext(job.connection(), job.period(), position));
    }

    void crashAt(int position, JobCall call) {
        hooks.put(position, () -> {
            throw new Crash();
        });
        assertThrows(Crash.class, () -> call.execute(this::pay));
        positions.clear();
    }

    void assertFinishes(JobCall call, String amounts) {
        assertEquals(JobOutcome.FINISHED, call.execute(this::pay));
        assertEquals(amounts, paid(JUNE));
    }

    /** Returns a column of June's own row in leasehold_job. */
    String recorded(String column) {
        return query("SELECT " + column + " FROM leasehold_job WHERE part = '' AND run = ?", RUN).get(0);
    }

    /** Returns the state of June's record, that of its run, and the code of the run's last failure if it has one. */
    String ending() {
        String code = traffic.sent("fail").isEmpty() ? "" : traffic.last("fail").path("code").asText();
        return (recorded("state") + " " + kit.state(KIND, NAME) + " " + code).strip();
    }

    /** Runs a statement in the job's open transaction. */
    static void execute(JobPeriod job, String sql) throws SQLException {
        try (var statement = job.connection().createStatement()) {
            statement.execute(sql);
        }
    }

    /** Tells this thread's attempt that the first reading of its watched queries has taken an hour. */
    static void noteSlowQuery() {
        LeaseScope.leases().get(0).attempt.pace.firstDigestMs = Duration.ofHours(1).toMillis();
    }

    /** The amounts of a period. */
    String paid(String period) {
        return String.join(" ", query("SELECT amount FROM payout WHERE period = ? ORDER BY amount", period))
                .replace(".00", "");
    }

    String seal(String rows, String amount, String... also) {
        earn(rows);
        boolean hasCurrency = also.length == 2 && also[0].equals("per");
        (hasCurrency ? job().seal("payee", amount).currency(also[1]) : job().seal("payee", amount, also))
                .execute(this::pay);
        return job().result().orElseThrow().seal();
    }

    /** As {@code leasectl start-over --discard}. */
    void startOver() {
        editRecord("state = 'mixed'");
        synchronized (backend) {
            backend.decisions.rows.remove(RUN);
        }
    }

    /** Does the same for any period, if it has begun, and removes its reports. */
    void startOver(String period) {
        String run = KIND + "/pay/" + period;
        synchronized (backend) {
            backend.decisions.reports.remove(run);
            if (backend.decisions.rows.remove(run) == null) {
                return;
            }
        }
        store().ofPeriod(period).mark(RowState.Period.MUST_START_OVER);
    }

    /** Returns the store of the job as a whole. */
    JobStore store() {
        return JobCall.storeOf(client, new Application() { }, DATABASE, KIND, "pay");
    }

    /** Runs one of the application's own transactions. */
    void transact(JobStore.Statements statements) {
        store().transactUnleased(statements);
    }

    /** Creates the tables of the books, as {@code leasectl apply} does. */
    void createBooks() {
        store().createTables(client.backend.bookTables().definitions());
    }

    void correct(Correction correction) {
        transact(connection -> client.books("pay").correct(connection, correction));
    }

    void editRecord(String change) {
        query("UPDATE leasehold_job SET " + change + " WHERE part = '' AND run = ?", RUN);
    }

    /** The outcome, or the refusal. */
    String release(Predicate<PeriodResult> approved) {
        try {
            return client.job("send", JUNE).after("pay").release("transfers", approved).name();
        } catch (UnsendableException refusal) {
            return refusal.getMessage();
        }
    }

    String release() {
        return release(result -> true);
    }

    String accept(Transfer transfer) {
        bank.add(transfer);
        return null;
    }

    /** Gives each transfer one attempt, and returns all that the bank has got, as in seals.txt. */
    String send(Sender sender) {
        kit.forward("transfers");
        List<LeaseRow> waiting;
        synchronized (backend) {
            waiting = backend.decisions.rows.values().stream().filter(row -> row.isItem && row.is("ready")).toList();
        }
        for (LeaseRow row : waiting) {
            synchronized (backend) {
                item = new Item(client, backend.decisions.grant(row, client.service, DAY_MS), Link.now(),
                        new Attempt.Terms(DAY_MS, DAY_MS, lease -> { }));
            }
            backend.follow(item.grant, () -> item.attempt.lose(Attempt.Hold.OVER));
            kit.handle(item, sender);
        }
        return bank.stream().map(one -> one.payee() + "=" + one.amount().stripTrailingZeros().toPlainString()
                + Objects.toString(one.currency(), "")).sorted().collect(Collectors.joining(" "));
    }

    void notice(String reference, String receipt, String reason) {
        try (Connection connection = DATABASE.getConnection()) {
            connection.setAutoCommit(false);
            client.outbox("transfers").recordReturn(connection, reference, receipt, reason);
            connection.commit();
        } catch (SQLException error) {
            throw new AssertionError(error);
        }
    }

    String send() {
        return send(new Sender(this::accept));
    }

    @Override
    public void close() {
        client.close();
        kit.close();
        log.close();
    }

    private final class Records extends JobTable {
        @Override
        public String findPlace(Connection connection) throws SQLException {
            return databaseIdentity != null ? databaseIdentity : super.findPlace(connection);
        }

        @Override
        public boolean isLeftOver(Connection connection, String run) throws SQLException {
            return leftOverPeriods.stream().anyMatch(run::endsWith) || super.isLeftOver(connection, run);
        }

        @Override
        public Set<String> findLeftovers(Connection connection, String prefix) throws SQLException {
            return leftOverPeriods.isEmpty() ? super.findLeftovers(connection, prefix) : leftOverPeriods;
        }
    }

    private Backend withRealTables() {
        Map<String, Object> tables = Map.of("jobTable", new Records(), "transferTables", new TransferTables(),
                "releasedTables", new ReleasedTables(), "redoCheck", new RedoDoubts(new ReleasedTables()),
                "bookTables", BookTables.IN_DATABASE);
        return (Backend) Proxy.newProxyInstance(Backend.class.getClassLoader(), new Class<?>[] {Backend.class},
                (self, method, arguments) -> {
                    switch (method.getName()) {
                        case "afterChunk" -> afterChunk.run();
                        case "beforeCommit" -> chunkEnds.add((ChunkEnd) arguments[0]);
                        case "beforeRead" -> isReadInChunk.put((String) arguments[0], (Boolean) arguments[1]);
                        default -> { }
                    }
                    if (method.getName().equals("isInProcess") && isServer) {
                        return false;
                    }
                    if (method.getName().equals("connect")) {
                        return traffic.observe(backend.connect((String) arguments[0]));
                    }
                    try {
                        return tables.containsKey(method.getName()) ? tables.get(method.getName())
                                : method.invoke(backend, arguments);
                    } catch (InvocationTargetException thrown) {
                        throw thrown.getCause();
                    }
                });
    }
}
