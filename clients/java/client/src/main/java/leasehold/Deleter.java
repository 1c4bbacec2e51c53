package leasehold;

import java.sql.Connection;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import javax.sql.DataSource;
import leasehold.annotation.Nullable;
import leasehold.internal.files.Erasure;
import leasehold.internal.files.Report;
import leasehold.internal.files.Restore;
import leasehold.internal.link.Link;
import org.apache.kafka.common.errors.TimeoutException;

/**
 * A handler of batches that checks each key of an {@link Outbox} again before it deletes its object. A key in use is
 * kept, and reported to the {@link LeaseObserver}. Immutable.
 */
public final class Deleter implements Handler<Batch, Exception> {
    /** In Spring, repositories and templates are in the same transaction as the connection. */
    @FunctionalInterface
    public interface InUse {
        /** Returns those of the keys that are referenced, or map entries of each with the reason. */
        Collection<?> find(Connection connection, List<String> keys) throws Exception;
    }

    @FunctionalInterface
    public interface Forget {
        void forget(Connection connection, List<String> keys) throws Exception;
    }

    private final DeleterOptions options;
    private final DeleterEngine engine;

    /**
     * {@code delete} is called after the check has committed, and must accept a missing object. A function cannot keep
     * a quarantine, so this Deleter needs {@link #withoutQuarantine}.
     */
    public Deleter(InUse inUse, Handler<String, Exception> delete) {
        this(new DeleterOptions(inUse, delete, null));
    }

    /** With a store, a Deleter has a quarantine of 30 days, and can report, restore and erase. */
    public Deleter(InUse inUse, Store store) {
        this(new DeleterOptions(inUse, store::delete, store));
    }

    private Deleter(DeleterOptions options) {
        this.options = options;
        engine = new DeleterEngine(options);
    }

    /** Sets a function that gets the unused keys in the transaction of their last check, and again on a retry. */
    public Deleter forget(Forget rows) {
        return with(changed -> changed.forget = rows);
    }

    /** Sets the database that has the outbox. The default is the client's database. */
    public Deleter database(DataSource source) {
        return with(changed -> changed.database = source);
    }

    /** Sets which errors of a deletion are not retried. */
    public Deleter permanent(Predicate<Exception> errors) {
        return with(changed -> changed.isPermanent = errors);
    }

    /** An unused file is only moved out of reach for so long. It is then checked again, and deleted or brought back. */
    public Deleter quarantine(Duration period) {
        options.requireStore();
        return with(changed -> changed.quarantine = Outbox.checkDelay(period));
    }

    /** An unused file is deleted for good after its first check, even if an undeclared column names it. */
    public Deleter withoutQuarantine() {
        return with(changed -> changed.quarantine = null);
    }

    /**
     * A file is not purged while any column names it. These are the patterns of the schema.table.column whose rows need
     * no file, for a check function of your own. {@link FileColumns#ignore} does the same for declared columns.
     */
    public Deleter ignore(String... patterns) {
        if (options.inUse instanceof FileColumns) {
            throw new IllegalStateException("call ignore on the FileColumns, which also decide what is checked");
        }
        return with(changed -> changed.declared = changed.declared.ignore(patterns));
    }

    /** Sets a hook that follows each deletion, at least once. */
    public Deleter after(Handler<String, Exception> hook) {
        return with(changed -> changed.after = hook);
    }

    /**
     * Compares the store with the database, and changes nothing unless {@code queue} is given.
     *
     * @param queue null, or a prefix: at the end, its orphans that are older than the delay are queued with that delay
     */
    public void report(Leasehold client, String kind, @Nullable String queue, Duration delay,
            Consumer<Finding> findings, Consumer<String> progress) throws Exception {
        report(client, kind, queue, delay, findings, progress, count -> true);
    }

    /** Reports as the other form does, but first asks {@code confirm} whether to queue that number of orphans. */
    public void report(Leasehold client, String kind, @Nullable String queue, Duration delay,
            Consumer<Finding> findings, Consumer<String> progress, LongPredicate confirm) throws Exception {
        new Report(engine.context(client, kind), Outbox.checkDelay(delay), findings, progress).run(queue, confirm);
    }

    /** Deletes this file with its copies and versions now, even if it is in use, and records who asked and why. */
    public Finding erase(Leasehold client, String kind, String key, String actor, String reason) throws Exception {
        return new Erasure(engine.ownersContext(client, kind), key).run(actor, reason, options.after);
    }

    /** Tests the store as a worker does before its first deletion. Logs and returns what is wrong with it. */
    public Optional<String> testStore(Leasehold client, String kind) throws Exception {
        return Optional.ofNullable(engine.checkStore(client, kind, List.of()));
    }

    /** Brings these files back from the quarantine, and all that are in use. */
    public List<Finding> restore(Leasehold client, String kind, Collection<String> keys) throws Exception {
        return new Restore(engine.ownersContext(client, kind)).run(keys);
    }

    /** Makes this database the store's owner, as after a move. If it shares the store, the present owners remain. */
    public void claimStore(Leasehold client, String kind, boolean shares) throws Exception {
        engine.owners.claim(engine.context(client, kind).place(), shares);
    }

    /** Tests and marks the store when a worker starts. A store that is slow to answer must not delay that start. */
    void start(Leasehold client, String kind) {
        options.requireStoreForQuarantine();
        Link.daemon("leasehold-store-test", () -> {
            try {
                testStore(client, kind);
            } catch (TimeoutException slow) { // A busy host's first lookup is slow. The worker explains an outage.
                Link.LOG.debug("{}: the store is tested once Kafka answers", kind, slow);
            } catch (Exception error) {
                Link.LOG.warn("{}: the store is tested later, because of this error: {}", kind, error.toString());
            }
        }).start();
    }

    @Override
    public void handle(Batch batch) throws Exception {
        options.requireStoreForQuarantine();
        new BatchDeletion(engine, batch).run();
    }

    private Deleter with(Consumer<DeleterOptions> change) {
        DeleterOptions changed = options.copy();
        change.accept(changed);
        return new Deleter(changed);
    }
}
