package leasehold;

import static leasehold.RuleTables.each;
import static leasehold.RuleTables.rows;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import javax.sql.DataSource;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.attempt.Moment;
import leasehold.internal.attempt.Pace;
import leasehold.internal.backend.Backend;
import leasehold.internal.basis.Digests;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.ColumnTime;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.jdbc.Sources;
import leasehold.internal.jdbc.StatementType;
import leasehold.internal.jdbc.Targets;
import leasehold.internal.job.InheritedCalendar;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.job.rules.FailureDecision;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.link.Command;
import leasehold.internal.link.Epochs;
import leasehold.internal.link.Lookahead;
import leasehold.internal.link.Pass;
import leasehold.internal.link.Wire;
import leasehold.internal.money.HoldRechecks;
import leasehold.spring.SpringTransactions;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.function.Executable;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionTemplate;

/** Every row of the rule tables that have no test of their own. Runs use the kit's coordinator, and H2 in memory. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RulesTest {
    private static final List<String> SERVERS = List.of("postgresql", "mysql");
    private static final String PAY = "INSERT INTO payout VALUES (1)";

    private final Map<String, String> endings = new ConcurrentHashMap<>();
    private final Leasehold client = new Leasehold(Leasehold.builder(), recording(new InProcess()));
    private final DataSource source = new DriverManagerDataSource("jdbc:h2:mem:rules;DB_CLOSE_DELAY=-1") {
        @Override
        public Connection getConnection() throws SQLException {
            return CheckedConnection.open(() -> breakable(super.getConnection()), LeaseScope::leases);
        }
    };
    private final JdbcTemplate jdbc = new JdbcTemplate(source);
    private final DataSourceTransactionManager manager = new DataSourceTransactionManager(source);
    private boolean losesAnswer;

    private static final class Thrown extends RuntimeException {}

    @BeforeAll
    void open() {
        manager.addListener(new SpringTransactions());
        jdbc.execute("CREATE TABLE payout (id int)");
    }

    @AfterAll
    void close() {
        client.close();
        jdbc.execute("DROP TABLE payout");
    }

    @TestFactory
    Stream<DynamicTest> statements() {
        return each(rows("statements", 3).stream().filter(row -> !row.get(0).equals("known")), row -> {
            for (String server : row.get(1).equals("both") ? SERVERS : List.of(row.get(1))) {
                StatementType type = StatementType.of(row.get(2).replace("⏎", "\n"), Dialect.valueOf(constant(server)));
                assertEquals(row.get(0), wordOf(type), server);
            }
        });
    }

    @Test
    void knownWordsAreThoseOfTheTable() {
        assertEquals(rows("statements", 3).stream().filter(row -> row.get(0).equals("known"))
                .flatMap(row -> words(row.get(2)).stream()).collect(Collectors.toSet()),
                Set.copyOf(StatementType.KNOWN));
    }

    @TestFactory
    Stream<DynamicTest> targets() {
        return each("targets", 2, row -> assertEquals(row.get(0),
                String.join(" ", Targets.of(row.get(1))).replace(Targets.UNSEEN, "?")));
    }

    @TestFactory
    Stream<DynamicTest> sources() {
        return each("sources", 2, row ->
                assertEquals(row.get(0), String.join(" ", Sources.of(row.get(1)).stream().sorted().toList())));
    }

    @TestFactory
    Stream<DynamicTest> checks() {
        return each("checks", 3, row -> assertEquals(words(row.get(2)), map(Moment.valueOf(constant(row.get(0)))
                .checks(Set.copyOf(map(words(row.get(1)), fact -> Moment.Fact.valueOf(constant(fact))))),
                RulesTest::wordOf)));
    }

    @TestFactory
    Stream<DynamicTest> endings() {
        return Stream.of(true, false).flatMap(isSpring -> each("endings", 4, row -> {
            boolean raises = row.get(2).matches("return|finish") && row.get(3).startsWith("fail");
            assertEquals(List.of(row.get(3), raises),
                    ending(isSpring, words(row.get(0)), words(row.get(1)), row.get(2)));
        }));
    }

    @TestFactory
    Stream<DynamicTest> periods() {
        return each("periods", 4, row -> {
            PeriodDecision found = decide(row.get(0), words(row.get(1)));
            assertEquals(row.subList(2, 4),
                    List.of(wordOf(found.action()), wordOf(found.cause()).replace("none", "-")));
        });
    }

    @TestFactory
    Stream<DynamicTest> failures() {
        return each("failures", 4, row -> {
            FailureDecision found = FailureDecision.of(
                    Set.copyOf(map(words(row.get(0)), word -> FailureDecision.Fact.valueOf(constant(word)))));
            assertEquals(row.subList(1, 4),
                    List.of(wordOf(found.mark()), wordOf(found.ending()), Objects.toString(found.code(), "-")));
        });
    }

    @TestFactory
    Stream<DynamicTest> offsets() {
        return each("offsets", 6, row -> assertEquals(row.get(5).equals("yes"),
                Epochs.hasSkipped(Long.parseLong(row.get(0)), Long.parseLong(row.get(1)), row.get(2).equals("mark"),
                        Long.parseLong(row.get(3)), Long.parseLong(row.get(4)))));
    }

    @TestFactory
    Stream<DynamicTest> holds() {
        return each("holds", 4, row -> assertEquals(Long.parseLong(row.get(3)), HoldRechecks.delayAfter(
                Integer.parseInt(row.get(0)), row.get(1).equals("yes"), Integer.parseInt(row.get(2))).toSeconds()));
    }

    @TestFactory
    Stream<DynamicTest> followers() {
        return each("followers", 3, row -> {
            var own = Wire.object().put("first", "2026-03");
            if (!row.get(1).equals("old")) {
                own.putObject("terms").put("first", row.get(1));
            }
            assertEquals(row.get(2).equals("refused") ? null : row.get(2), InheritedCalendar.firstOf(
                    row.get(0).equals("-") ? null : row.get(0), row.get(1).equals("none") ? null : own, "2026-01"));
        });
    }

    @TestFactory
    Stream<DynamicTest> calendars() {
        return each("calendars", 8, row -> {
            if (!isRefusal(row.get(5), () -> listDue(row))) {
                List<List<String>> due = listDue(row);
                assertEquals(words(row.get(5)), map(due, period -> period.get(0)));
                assertEquals(row.subList(6, 8),
                        due.isEmpty() ? List.of("-", "-") : due.get(due.size() - 1).subList(1, 3));
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> outputs() {
        return each("outputs", 5, row -> {
            List<String> entries = List.of(row.get(1).split("; "));
            if (!isRefusal(row.get(3), () -> select(row.get(0), entries))) {
                assertEquals(List.of(row.get(2), row.get(3), words(row.get(4))), select(row.get(0), entries));
            }
        });
    }

    @Test
    void postgresqlGetsTheSharedStatement() {
        assertEquals(words(RuleTables.read("watch.sql")), words(Query.POSTGRESQL));
        assertEquals(words(RuleTables.read("fast_watch.sql")), words(FastDigest.STATEMENT));
    }

    @TestFactory
    Stream<DynamicTest> lookahead() {
        return each("lookahead", 5, row -> {
            var lookahead = new Lookahead(Integer.parseInt(row.get(0)));
            for (String series : words(row.get(1))) {
                List<Long> numbers = map(List.of(series.split("[./]+")), Long::valueOf);
                for (long time = numbers.get(0); time <= numbers.get(1); time += numbers.get(2)) {
                    lookahead.noteFinish(time);
                }
            }
            long waitedAt = Long.parseLong(row.get(2).replace("-", "0"));
            assertEquals(Integer.parseInt(row.get(4)), lookahead.size(waitedAt, Long.parseLong(row.get(3))));
        });
    }

    @TestFactory
    Stream<DynamicTest> paces() {
        return each("paces", 5, row -> assertEquals(row.get(4).equals("defers"),
                Pace.exceedsBudget(row.get(0).equals("redoable"), Long.parseLong(row.get(1)),
                        Long.parseLong(row.get(2)), Long.parseLong(row.get(3)))));
    }

    @TestFactory
    Stream<DynamicTest> digestsOfRows() {
        return each("digests", 3, row -> assertEquals(row.get(2), sum(Wire.JSON.readTree(row.get(1))).text()));
    }

    @TestFactory
    Stream<DynamicTest> digestsThatAreSent() {
        return each(rows("digests", 6).stream().filter(row -> row.get(1).matches("all|java")), row -> {
            List<Digests.Rows> sums = map(Wire.JSON.readTree(row.get(3)), RulesTest::sum);
            assertEquals(row.get(5), Digests.of(orNull(row.get(2)), map(sums, Digests.Rows::text), orNull(row.get(4)),
                    () -> map(sums, Digests.Rows::oldText)));
        });
    }

    @Test
    void aJobCreatesTheTableOfLeasectl() throws IOException {
        for (String server : SERVERS) {
            String file = "coordinator/cli/appdb/queries/job_table" + (server.equals("mysql") ? "_mysql" : "") + ".sql";
            assertEquals(words(Files.readString(RuleTables.ROOT.resolve(file)).replaceAll("--.*", "")),
                    words(JobTable.definition(Dialect.valueOf(constant(server)))));
        }
    }

    /** If the cell expects one, the call must throw an error with its word. */
    private static boolean isRefusal(String cell, Executable call) {
        if (cell.startsWith("refused ")) {
            String message = assertThrows(IllegalArgumentException.class, call).getMessage();
            assertTrue(message.contains(words(cell).get(1)), message);
        }
        return cell.startsWith("refused ");
    }

    private static PeriodDecision decide(String moment, List<String> words) {
        Set<PeriodDecision.Fact> facts = Set.copyOf(map(words, word -> PeriodDecision.Fact.valueOf(constant(word))));
        return moment.equals("begin") ? PeriodDecision.atBeginning(facts) : PeriodDecision.atEnd(facts);
    }

    /** The last entry's table, condition and parameters. */
    private static Object select(String job, List<String> entries) {
        OutputEntry.check(entries, List.of(), !job.equals("none"), job.equals("calendar"));
        OutputEntry entry = OutputEntry.parse(entries, "\"").get(entries.size() - 1);
        PeriodSpan june = new Calendar(Calendar.Unit.MONTH, "2026-06", "Asia/Seoul", Duration.ZERO).period(0);
        return List.of(entry.table(), entry.condition().replace("\n", ""),
                map(entry.parameters(june.in(job.equals("calendar") ? ZoneOffset.UTC : null)),
                        one -> (one instanceof ColumnTime time ? time.time().toLocalDateTime() : one).toString()));
    }

    /** The name and the bounds of each period that is due. */
    private static List<List<String>> listDue(List<String> cells) {
        DateTimeFormatter iso = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ssxxx");
        Instant now = Instant.parse(cells.get(4));
        var calendar = new Calendar(Calendar.Unit.valueOf(constant(cells.get(0))), cells.get(1), cells.get(2),
                Duration.ofHours(Long.parseLong(cells.get(3))));
        calendar.requireNear(now);
        return calendar.due(now).map(one -> List.of(one.name(), iso.format(one.start()), iso.format(one.end())))
                .toList();
    }

    /** What was sent, and whether the client raised an exception of its own. */
    private List<Object> ending(boolean isSpring, List<String> options, List<String> events, String end)
            throws SQLException {
        String name = UUID.randomUUID().toString();
        RunBuilder builder = client.run("settlement", name).transactional(options.contains("transactional"));
        if (options.contains("checked")) {
            builder.watch(source, "SELECT 1");
        }
        builder.execute(earlier -> {
            earlier.transaction(source, connection -> earlier.once(connection, "done"));
            earlier.release();
        });
        try {
            builder.execute(run -> {
                for (String event : events) {
                    String[] parts = event.split("[()]");
                    play(run, isSpring, parts[0], parts.length > 1 ? parts[1] : null);
                }
                switch (end) {
                    case "throw" -> throw new Thrown();
                    case "finish" -> run.finish();
                    case "fail" -> run.fail("declined", true);
                    case "release" -> run.release();
                    default -> { }
                }
            });
        } catch (Thrown | NotCommittedException error) {
            return List.of(endings.get(name), error instanceof NotCommittedException);
        }
        return List.of(endings.get(name), false);
    }

    private void play(Run run, boolean isSpring, String event, String effect) throws SQLException {
        Ledger ledger = run.attempt.ledger;
        switch (event) {
            case "statement" -> jdbc.update(PAY);
            case "permit" -> run.permit();
            case "refused" -> {
                try {
                    jdbc.execute("CALL SIGNAL('LE101', 'revoked')");
                } catch (DataAccessException caught) {
                    return;
                }
                throw new AssertionError("it was not refused");
            }
            // Only PostgreSQL and MySQL can tell what follows, so their answers are reported in their place.
            case "undone" -> {
                Ledger.Entry entry = ledger.begin("savepoint", false);
                entry.passes.add(new Pass("settlement/" + run.name(), effect));
                entry.undone.addAll(entry.passes);
                ledger.end(entry, Transaction.Outcome.COMMITTED);
            }
            case "own-committed", "own-aborted", "own-open" -> {
                try (Connection connection = source.getConnection()) {
                    run.once(connection, effect);
                }
                ledger.unseen = new Told(Map.of(new Pass("settlement/" + run.name(), effect),
                        Ledger.Unseen.State.valueOf(constant(event.substring("own-".length())))));
            }
            default -> transact(run, isSpring || Set.of("discard", "duplicate").contains(event), event, effect);
        }
    }

    private record Told(Map<Pass, State> states) implements Ledger.Unseen {
        @Override
        public void rollBack() {}
    }

    private void transact(Run run, boolean isSpring, String event, String effect) {
        Handler<Connection, SQLException> work = connection -> {
            boolean isDuplicate = event.equals("duplicate");
            if (isDuplicate ? run.once(connection, "done") : effect != null && !run.once(connection, effect)) {
                throw new AssertionError("once gave the wrong answer");
            }
            connection.createStatement().execute(event.equals("read") || isDuplicate ? "SELECT 1" : PAY);
            losesAnswer = event.equals("doubt");
            if (event.equals("raise") || event.equals("read")) {
                throw new Thrown();
            }
        };
        try {
            if (!isSpring) {
                run.transaction(source, work);
                return;
            }
            new TransactionTemplate(manager).executeWithoutResult(status -> {
                try {
                    work.handle(DataSourceUtils.getConnection(source));
                } catch (SQLException error) {
                    throw new AssertionError(error);
                }
                if (event.equals("discard") || event.equals("duplicate")) {
                    status.setRollbackOnly();
                }
            });
        } catch (Thrown | SQLException | TransactionException caught) {
            losesAnswer = false;
        }
    }

    private Connection breakable(Connection connection) {
        return proxy(Connection.class, (self, method, arguments) -> {
            Object result = Interceptor.forward(connection, method, arguments);
            if (losesAnswer && method.getName().equals("commit")) {
                throw new SQLException("the connection broke", "08006");
            }
            return result;
        });
    }

    private Backend recording(Backend backend) {
        return proxy(Backend.class, (self, method, arguments) -> {
            Object result = method.invoke(backend, arguments);
            return !(result instanceof Backend.Channel) ? result : proxy(Backend.Channel.class, (same, call, given) -> {
                if (call.getName().equals("send") && given[0] instanceof Command sent
                        && sent.type.matches(".*\\.(finish|fail|release)")) {
                    endings.put(sent.subject, sent.type.split("\\.")[1]
                            + (Wire.JSON.readTree(sent.data).has("rolled_back") ? " rolled_back" : ""));
                }
                return call.invoke(result, given);
            });
        });
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(RulesTest.class.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private static Digests.Rows sum(JsonNode rows) {
        var sum = new Digests.Rows();
        rows.forEach(row -> sum.add(map(row, value -> value.isNull() ? null : Wire.utf8(value.asText()))
                .toArray(byte[][]::new)));
        return sum;
    }

    private static <T, R> List<R> map(Iterable<T> all, Function<T, R> function) {
        return StreamSupport.stream(all.spliterator(), false).map(function).toList();
    }

    private static String wordOf(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    private static String orNull(String cell) {
        return cell.equals("-") ? null : cell;
    }

    private static String constant(String word) {
        return word.toUpperCase(Locale.ROOT).replace('-', '_');
    }
}
