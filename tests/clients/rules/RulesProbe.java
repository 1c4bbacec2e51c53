package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import javax.sql.DataSource;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.attempt.Moment;
import leasehold.internal.backend.Backend;
import leasehold.internal.basis.Digests;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.ColumnTime;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.jdbc.StatementType;
import leasehold.internal.jdbc.Targets;
import leasehold.internal.job.Calendar;
import leasehold.internal.job.Decision;
import leasehold.internal.job.Entry;
import leasehold.internal.job.Failure;
import leasehold.internal.job.Span;
import leasehold.internal.link.Command;
import leasehold.internal.link.Epochs;
import leasehold.internal.link.Pass;
import leasehold.internal.link.Wire;
import leasehold.spring.SpringTransactions;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Answers the questions in one JSON file, in another; see test_java_rules.py. Runs use the test kit's coordinator, and
 * H2 in memory.
 */
public final class RulesProbe {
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

    public static void main(String[] files) throws Exception {
        var probe = new RulesProbe();
        probe.manager.addListener(new SpringTransactions());
        probe.jdbc.execute("CREATE TABLE payout (id int)");
        List<Object> answers = new ArrayList<>();
        for (JsonNode question : Wire.JSON.readTree(new File(files[0]))) {
            answers.add(probe.answer(map(question, JsonNode::asText)));
        }
        Wire.JSON.writeValue(new File(files[1]), answers);
        probe.client.close();
    }

    private Object answer(List<String> cells) throws Exception {
        return switch (cells.get(0)) {
            case "known" -> StatementType.KNOWN;
            case "watch" -> Query.POSTGRESQL;
            case "table" -> leasehold.internal.job.Table.definition(Dialect.valueOf(constant(cells.get(1))));
            case "statement" -> StatementType.of(cells.get(2), Dialect.valueOf(constant(cells.get(1))));
            case "targets" -> String.join(" ", Targets.of(cells.get(1))).replace(Targets.UNSEEN, "?");
            case "checks" -> Moment.valueOf(constant(cells.get(1))).checks(words(cells.get(2)).stream()
                    .map(fact -> Moment.Fact.valueOf(constant(fact))).collect(Collectors.toSet()));
            case "rows" -> sum(Wire.JSON.readTree(cells.get(1))).text();
            case "digest" -> {
                List<Digests.Rows> sums = map(Wire.JSON.readTree(cells.get(2)), RulesProbe::sum);
                yield Digests.of(orNull(cells.get(1)), map(sums, Digests.Rows::text), orNull(cells.get(3)),
                        () -> map(sums, Digests.Rows::oldText));
            }
            case "decision" -> decide(cells.get(1), words(cells.get(2)));
            case "failure" -> Failure.of(
                    Set.copyOf(map(words(cells.get(1)), word -> Failure.Fact.valueOf(constant(word)))));
            case "output" -> select(cells.get(1), List.of(cells.get(2).split("; ")));
            case "offset" -> Epochs.hasSkipped(Long.parseLong(cells.get(1)), Long.parseLong(cells.get(2)),
                    cells.get(3).equals("mark"), Long.parseLong(cells.get(4)), Long.parseLong(cells.get(5)));
            case "calendar" -> listDue(cells);
            default -> ending(cells.get(1).equals("spring"), words(cells.get(2)), words(cells.get(3)), cells.get(4));
        };
    }

    private static Decision decide(String moment, List<String> words) {
        Set<Decision.Fact> facts = Set.copyOf(map(words, word -> Decision.Fact.valueOf(constant(word))));
        return moment.equals("begin") ? Decision.atBeginning(facts) : Decision.atEnd(facts);
    }

    /** The last entry's table, condition and parameters, or the error. */
    private static Object select(String job, List<String> entries) {
        try {
            Entry.check(entries, List.of(), !job.equals("none"), job.equals("calendar"));
        } catch (IllegalArgumentException refusal) {
            return refusal.getMessage();
        }
        Entry entry = Entry.parse(entries, "\"").get(entries.size() - 1);
        Span june = new Calendar(Calendar.Unit.MONTH, "2026-06", "Asia/Seoul", Duration.ZERO).period(0);
        return List.of(entry.table(), entry.condition().replace("\n", ""),
                map(entry.parameters(june.in(job.equals("calendar") ? ZoneOffset.UTC : null)),
                        one -> (one instanceof ColumnTime time ? time.time().toLocalDateTime() : one).toString()));
    }

    /** The name and the bounds of each period that is due, or the error. */
    private static Object listDue(List<String> cells) {
        DateTimeFormatter iso = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ssxxx");
        Instant now = Instant.parse(cells.get(5));
        try {
            var calendar = new Calendar(Calendar.Unit.valueOf(constant(cells.get(1))), cells.get(2), cells.get(3),
                    Duration.ofHours(Long.parseLong(cells.get(4))));
            calendar.requireNear(now);
            return calendar.due(now).map(one -> List.of(one.name(), iso.format(one.start()), iso.format(one.end())))
                    .toList();
        } catch (IllegalArgumentException refusal) {
            return refusal.getMessage();
        }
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
        return type.cast(Proxy.newProxyInstance(RulesProbe.class.getClassLoader(), new Class<?>[] {type}, handler));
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

    private static List<String> words(String cell) {
        return cell.equals("-") ? List.of() : Arrays.asList(cell.split(" "));
    }

    private static String orNull(String cell) {
        return cell.equals("-") ? null : cell;
    }

    private static String constant(String word) {
        return word.toUpperCase(Locale.ROOT).replace('-', '_');
    }
}
