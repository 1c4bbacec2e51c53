package leasehold;

import java.nio.file.NoSuchFileException;
import java.sql.Connection;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.link.Link;

/**
 * A handler of batches that checks each key of an {@link Outbox} again before it deletes its object. A key in use is
 * kept, and reported to the {@link LeaseObserver}. Immutable.
 */
public final class Deleter implements Handler<Batch, Exception> {
    /** In Spring, repositories and templates are in the same transaction as the connection. */
    @FunctionalInterface
    public interface InUse {
        /** Returns those of the keys that are referenced. */
        Collection<?> find(Connection connection, List<String> keys) throws Exception;
    }

    @FunctionalInterface
    public interface Forget {
        void forget(Connection connection, List<String> keys) throws Exception;
    }

    private static final String UNKNOWN = "not deleted: the outbox in the worker's database has not sent this key. It "
            + "was withdrawn, or it comes from a copy of the database, from another application or from before a "
            + "restore";

    private final InUse inUse;
    private final Handler<String, Exception> delete;
    private final Forget forget;
    private final DataSource database;
    private final Predicate<Exception> isPermanent;

    /** {@code delete} is called after the check has committed, and must accept a missing object. */
    public Deleter(InUse inUse, Handler<String, Exception> delete) {
        this(inUse, delete, (connection, keys) -> { }, null, error -> false);
    }

    private Deleter(InUse inUse, Handler<String, Exception> delete, Forget forget, DataSource database,
            Predicate<Exception> isPermanent) {
        this.inUse = inUse;
        this.delete = delete;
        this.forget = forget;
        this.database = database;
        this.isPermanent = isPermanent;
    }

    /** Gets the unused keys in the check's transaction, and gets them again on a retry. */
    public Deleter forget(Forget rows) {
        return new Deleter(inUse, delete, rows, database, isPermanent);
    }

    /** That of the outbox. The default is the client's. */
    public Deleter database(DataSource source) {
        return new Deleter(inUse, delete, forget, source, isPermanent);
    }

    /** Which errors of a deletion are not retried. */
    public Deleter permanent(Predicate<Exception> errors) {
        return new Deleter(inUse, delete, forget, database, errors);
    }

    @Override
    public void handle(Batch batch) throws Exception {
        Item lease = batch.lease;
        Set<String> sent = new HashSet<>();
        Set<String> unused = new HashSet<>();
        check(batch, sent, unused);
        for (Batch.Entry entry : batch.items()) {
            String outcome;
            if (!sent.contains(entry.name())) {
                Link.LOG.error("{}/{} was {}", lease.kind(), entry.name(), UNKNOWN);
                entry.fail(UNKNOWN, false);
                outcome = "unknown";
            } else if (!unused.contains(entry.name())) {
                Link.LOG.info("{}/{} is kept, because it is in use or has a new delay", lease.kind(), entry.name());
                if (!lease.isBundle()) {
                    lease.finish(Map.of("kept", true));
                }
                outcome = "kept";
            } else {
                batch.check();
                outcome = deleteOne(lease, entry);
            }
            lease.client.observer.deletionEnded(lease.kind(), outcome);
        }
    }

    /** Adds the keys that this database has sent, and those of them whose deletion has now begun. */
    private void check(Batch batch, Set<String> sent, Set<String> unused) throws Exception {
        Item lease = batch.lease;
        Leasehold client = lease.client;
        DataSource source = database != null ? database
                : client.database != null ? client.database : client.application.defaultDatabase();
        if (source == null) {
            throw new IllegalStateException("a Deleter needs the database of the outbox: call database(dataSource)");
        }
        OutboxTable table = client.backend.outboxTable();
        List<String> keys = OutboxTable.ordered(batch.items().stream().map(Batch.Entry::name).toList());
        client.application.transactionsOf(source).run(lease, open -> {
            sent.addAll(table.lockSent(open.connection(), lease.kind(), keys));
            List<String> found = OutboxTable.ordered(unusedAmong(open.connection(), OutboxTable.ordered(sent)));
            if (!found.isEmpty()) {
                unused.addAll(table.beginWork(open.connection(), lease.kind(), found));
            }
            if (!unused.isEmpty()) {
                forget.forget(open.connection(), OutboxTable.ordered(unused));
            }
            open.flush();
        }, client.backend.isInTestTransaction());
    }

    /**
     * A key is unused only if it was in a list for which nothing was found. So no file is lost to an answer that is
     * cut off, has another type, or is spelled as a lenient collation has it.
     */
    private List<String> unusedAmong(Connection connection, List<String> keys) throws Exception {
        List<String> unused = new ArrayList<>();
        Deque<List<String>> questions = new ArrayDeque<>(List.of(keys));
        while (!questions.isEmpty()) {
            List<String> asked = questions.pop();
            if (asked.isEmpty()) {
                continue;
            }
            Set<String> found = Objects.requireNonNull(inUse.find(connection, asked), "inUse has returned null")
                    .stream().map(String::valueOf).collect(Collectors.toSet());
            List<String> rest = asked.stream().filter(key -> !found.contains(key)).toList();
            if (found.isEmpty()) {
                unused.addAll(asked);
            } else if (rest.size() < asked.size()) {
                questions.push(rest);
            } else if (asked.size() > 1) {
                questions.push(asked.subList(0, asked.size() / 2));
                questions.push(asked.subList(asked.size() / 2, asked.size()));
            }
        }
        return unused;
    }

    private String deleteOne(Item lease, Batch.Entry entry) throws InterruptedException {
        try {
            delete.handle(entry.name());
        } catch (NoSuchFileException gone) {
            Link.LOG.debug("{}/{} was already gone", lease.kind(), entry.name());
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            Link.LOG.warn("{}/{} was not deleted: {}", lease.kind(), entry.name(), error.toString());
            entry.fail(error.toString(), !isPermanent.test(error));
            return "failed";
        }
        return "deleted";
    }
}
