package payouts;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.EntityManagerFactory;
import java.io.IOException;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.Item;
import leasehold.Lease;
import leasehold.Leasehold;
import leasehold.Permit;
import leasehold.Run;
import leasehold.RunBuilder;
import leasehold.spring.CurrentRun;
import leasehold.spring.RowLeasedException;
import org.springframework.context.ApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.SerializationUtils;

/**
 * One script. Beyond the common steps: own(...) is a method with @Leased and @Transactional, and leased(...) one with
 * only the first. Without Spring's transactions, helper(...) is the client's, and plain(...) commits by itself.
 * watching(...) is like own(...), but watches the rate instead of covering it. The step wait blocks until the line go.
 */
final class Call implements Runnable {
    private static final DataSource OTHER = new DriverManagerDataSource(System.getenv("DATABASE"));

    final ApplicationContext beans;
    final String name;
    final ObjectNode answer = Payouts.JSON.createObjectNode();
    volatile Lease lease;
    private final JsonNode call;
    private final Payouts.Billing billing;
    private Leasehold client;
    private Connection own;

    Call(ApplicationContext beans, JsonNode call) {
        this.beans = beans;
        this.call = call;
        name = call.get("name").asText();
        client = beans.getBean(Leasehold.class);
        billing = beans.getBean(Payouts.Billing.class);
    }

    @Override
    public void run() {
        answer.putNull("error").set("number", call.get("number"));
        try {
            block(call.get("steps"), 0);
        } catch (Exception error) {
            answer.put("error", error.getClass().getSimpleName().replace("Exception", ""));
            answer.put("message", error.getMessage());
        }
        answer.putPOJO("unguarded", lease instanceof Run run ? run.unguarded() : null);
        Payouts.say("answer", answer.put("basis", lease instanceof Run run ? run.basis() : null));
    }

    Object block(JsonNode steps, int from) throws Exception {
        Object result = null;
        for (int i = from; i < steps.size(); i++) {
            JsonNode step = steps.get(i);
            String[] words = (step.get(0).asText() + ":").split(":", -1);
            if (!words[0].equals("once")) {
                result = step.size() > 1 ? enclose(words[0], words[1], step) : step(words[0], words[1]);
            } else if (!lease.once(connection(), words[1].isEmpty() ? "pay" : words[1])) {
                return block(step, 1);
            }
        }
        return result;
    }

    RunBuilder options() {
        var options = client.run("settlement", name).ttl(Duration.ofSeconds(call.get("ttl").asInt()))
                .afresh(call.get("afresh").asBoolean()).transactional(call.get("transactional").asBoolean());
        call.get("resources").forEach(resource -> options.resources(resource.asText()));
        options.compareSparingly(call.path("sparingly").asBoolean());
        call.path("watch").forEach(query -> options.watch(query.asText()));
        if (call.has("database")) {
            options.database(new DriverManagerDataSource(call.get("database").asText()));
        }
        if (call.has("replica")) {
            options.replica(new DriverManagerDataSource(call.get("replica").asText()));
        }
        call.path("numbered").properties().forEach(type -> IntStream.rangeClosed(1, type.getValue().asInt())
                .forEach(id -> options.resources(type.getKey() + "/" + id)));
        options.requireGuarded(call.path("require_guarded").asBoolean());
        return call.get("stalls").asBoolean() ? options.timeout(Duration.ofMillis(1)) : options;
    }

    private Object enclose(String word, String argument, JsonNode steps) throws Exception {
        Callable<Object> work = () -> block(steps, 1);
        Callable<Object> leased = () -> under(CurrentRun.get(), work);
        boolean isBrief = call.get("ttl").asInt() < 30;
        switch (word) {
            case "own":
                return call.get("stalls").asBoolean() ? billing.ownStalling(name, leased)
                        : isBrief ? billing.ownBriefly(name, leased) : billing.own(name, leased);
            case "leased":
                return call.get("afresh").asBoolean() ? billing.leasedAfresh(name, leased)
                        : call.get("transactional").asBoolean() ? billing.leasedTransactional(name, leased)
                        : isBrief ? billing.leasedBriefly(name, leased) : billing.leased(name, leased);
            case "watching":
                return billing.watching(name, List.of(name, "'"), leased);
            case "lenient":
                return billing.lenient(name, leased);
            case "tx":
                return billing.tx(work);
            case "repeatable":
                return billing.repeatable(work);
            case "separate":
                return billing.separate(work);
            case "outside":
                return billing.outside(work);
            case "job":
                return new Jobs(this, argument).launch(steps);
            default:
                encloseOther(word, work);
                return null;
        }
    }

    private void encloseOther(String word, Callable<Object> work) throws Exception {
        switch (word) {
            case "run" -> options().execute(run -> under(run, work));
            case "start" -> {
                try (Run run = options().start()) {
                    under(run, work);
                }
            }
            case "client" -> {
                try (var brief = Leasehold.builder().build()) {
                    client = brief;
                    work.call();
                }
            }
            case "item" -> deliver(work);
            case "template" -> new TransactionTemplate(
                    new DataSourceTransactionManager(beans.getBean(DataSource.class)))
                    .execute(status -> unchecked(work));
            case "helper" -> lease.transaction(OTHER, connection -> on(connection, work));
            case "serializable" -> {
                try (Connection connection = OTHER.getConnection()) {
                    connection.setTransactionIsolation(Connection.TRANSACTION_SERIALIZABLE);
                    lease.transaction(connection, same -> on(same, work));
                }
            }
            case "connection" -> {
                try (Connection connection = OTHER.getConnection()) {
                    connection.setAutoCommit(false);
                    on(connection, work);
                }
            }
            case "plain" -> {
                work.call();
                own.commit();
            }
            case "before_commit", "after_commit" -> later(word, work);
            case "wrapping" -> {
                try {
                    work.call();
                } catch (RuntimeException error) {
                    throw new TransactionSystemException("wrapped", error);
                }
            }
            case "try" -> {
                try {
                    work.call();
                } catch (Exception swallowed) {
                    answer.put("swallowed", swallowed.toString());
                }
            }
            default -> throw new AssertionError(word);
        }
    }

    Object step(String word, String argument) throws Exception {
        switch (word) {
            case "pay" -> pay(argument.isEmpty() ? 0 : Integer.parseInt(argument));
            case "pay_elsewhere" -> new JdbcTemplate(OTHER).queryForList("SELECT pay(?)", name);
            case "pay_fenced" -> new JdbcTemplate(OTHER).update("CALL pay_fenced(?, ?, ?)", name,
                    Integer.parseInt(argument), lease.fence());
            case "read" -> jdbc().execute("SELECT 1");
            case "gate" -> lease.gate(connection());
            case "clear" -> jdbc().update("DELETE FROM payout WHERE name = ?", name);
            case "throw" -> throw new IllegalStateException("thrown");
            case "checked" -> throw new IOException("thrown");
            case "bad_sql" -> succeeds(() -> jdbc().execute("SELECT 1 / 0"));
            case "doom" -> jdbc().execute("INSERT INTO doom VALUES (1), (1)");
            case "rollback_only" -> TransactionAspectSupport.currentTransactionStatus().setRollbackOnly();
            case "rollback" -> own.rollback();
            case "savepoint" -> jdbc().execute("SAVEPOINT part");
            case "undo" -> jdbc().execute("ROLLBACK TO part");
            case "cancel", "expire" -> lose(word);
            case "hang" -> {
                Payouts.say("hangs", answer.deepCopy().set("number", call.get("number")));
                Thread.sleep(Long.MAX_VALUE);
            }
            case "wait" -> {
                Payouts.say("waits", answer.deepCopy().set("number", call.get("number")));
                Payouts.GO.acquire();
            }
            case "edit" -> edit();
            case "raise" -> jdbc().update("UPDATE contract SET rate = rate + 1 WHERE name = ?", name);
            case "drain" -> drain();
            case "finish" -> finish(argument);
            case "fail" -> fail(true);
            case "stop_if_changed" -> {
                if ("changed".equals(((Run) lease).basis())) {
                    fail(false);
                    throw new IOException("stopped");
                }
            }
            case "permit" -> {
                Permit copy = Payouts.JSON.readValue(Payouts.JSON.writeValueAsBytes(lease.permit()), Permit.class);
                answer.put("is_new", SerializationUtils.clone(copy).once(connection(), "pay"));
            }
            case "stream" -> {
                return Stream.of(name);
            }
            case "start_up" -> StartUps.run(argument, name, client);
            default -> throw new AssertionError(word);
        }
        return null;
    }

    private Object under(Lease granted, Callable<Object> work) throws Exception {
        lease = granted;
        return work.call();
    }

    private void on(Connection connection, Callable<Object> work) throws Exception {
        own = connection;
        work.call();
    }

    private void later(String when, Callable<Object> work) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void beforeCommit(boolean isReadOnly) {
                unchecked(when.equals("before_commit") ? work : () -> null);
            }

            @Override
            public void afterCommit() {
                unchecked(when.equals("after_commit") ? work : () -> null);
            }
        });
    }

    private void deliver(Callable<Object> work) throws InterruptedException {
        Payouts.ITEMS.put(name, item -> under(item, work));
        client.pool("delivery").request(name);
        String query = "SELECT state IN ('ready', 'held') FROM lease.leases WHERE lease = ?";
        while (new JdbcTemplate(OTHER).queryForObject(query, Boolean.class, name)) {
            Thread.sleep(50);
        }
    }

    private Connection connection() throws SQLException {
        return own != null ? own : DataSourceUtils.getConnection(beans.getBean(DataSource.class));
    }

    private JdbcTemplate jdbc() {
        return own != null ? new JdbcTemplate(new SingleConnectionDataSource(own, true))
                : beans.getBean(JdbcTemplate.class);
    }

    /** Through JPA where a transaction has it, which writes only at the commit. */
    private void pay(int part) {
        var payout = new Payouts.Payout();
        payout.name = name;
        payout.part = part;
        payout.rate = jdbc().queryForObject("SELECT rate FROM contract WHERE name = ?", int.class, name);
        var entities = beans.getBeanProvider(EntityManagerFactory.class).getIfAvailable();
        if (own == null && entities != null && TransactionSynchronizationManager.hasResource(entities)) {
            EntityManagerFactoryUtils.getTransactionalEntityManager(entities).persist(payout);
        } else {
            jdbc().update("INSERT INTO payout (name, part, rate) VALUES (?, ?, ?)", name, part, payout.rate);
        }
    }

    private void lose(String how) throws InterruptedException {
        if (how.equals("cancel")) {
            client.cancel(lease.kind(), name, "wrong rates");
        }
        var editor = new JdbcTemplate(OTHER);
        Runnable edit = () -> editor.update("UPDATE contract SET rate = rate + 1 WHERE name = ?", name);
        while (lease.isHeld() || how.equals("expire") && !succeeds(edit)) {
            Thread.sleep(50);
        }
    }

    private void edit() {
        try {
            beans.getBean(JdbcTemplate.class).update("UPDATE contract SET rate = 10 WHERE name = ?", name);
        } catch (RowLeasedException leased) {
            answer.putArray("leased").add(leased.resource()).add(leased.kind()).add(leased.run()).add(leased.holder())
                    .add(leased.until().isAfter(Instant.now()));
        }
    }

    /** Waits while the application has every connection of its pool. */
    private void drain() throws Exception {
        var pool = beans.getBean(HikariDataSource.class);
        List<Connection> taken = new ArrayList<>();
        while (pool.getHikariPoolMXBean().getActiveConnections() < pool.getMaximumPoolSize()) {
            taken.add(pool.getConnection());
        }
        step("wait", "");
        for (Connection connection : taken) {
            connection.close();
        }
    }

    private void finish(String form) {
        List<Object> circle = new ArrayList<>();
        circle.add(circle);
        Object result = form.isEmpty() ? null : form.equals("invalid") ? Map.of("a", circle) : Map.of(
                "total", new BigDecimal("12345678901234567890.10"),
                "at", OffsetDateTime.parse("2026-06-30T23:59:59.123456+09:00"),
                "stamp", Timestamp.from(Instant.parse("2026-06-30T14:59:59.123456Z")),
                "days", Map.of(LocalDate.of(2026, 6, 30), List.of(LocalTime.of(3, 0, 1), new UUID(0, 1))));
        if (lease instanceof Run run) {
            run.finish(result);
        } else {
            ((Item) lease).finish(result);
        }
    }

    private void fail(boolean retry) {
        if (lease instanceof Run run) {
            run.fail("declined", retry);
        } else {
            ((Item) lease).fail("declined", retry);
        }
    }

    private static boolean succeeds(Runnable statement) {
        try {
            statement.run();
            return true;
        } catch (DataAccessException refused) {
            return false;
        }
    }

    static Object unchecked(Callable<Object> work) {
        try {
            return work.call();
        } catch (RuntimeException error) {
            throw error;
        } catch (Exception error) {
            throw new IllegalStateException(error);
        }
    }
}
