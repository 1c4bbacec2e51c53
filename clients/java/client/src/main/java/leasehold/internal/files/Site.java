package leasehold.internal.files;

import java.io.UncheckedIOException;
import java.sql.Connection;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import leasehold.Handler;
import leasehold.LeaseException;
import leasehold.Outbox;
import leasehold.Store;
import leasehold.internal.text.Say;

/** A Deleter's parts, for its report and its restore. */
public record Site(String kind, Outbox outbox, Store store, Database database, Check check, Declared declared,
        boolean hasQuarantine) {
    /** The most keys that are in memory for the search, or for a restore's pass over the columns. */
    static final int PAGE = 100_000;

    /** The columns of the check, if it tells them, and the rest of it. */
    public record Declared(List<Column> columns, Scope scope, Check rest) {}

    public interface Database {
        void inTransaction(Handler<Connection, Exception> work) throws Exception;
    }

    public interface Check {
        /** Each key that the worker would keep, with the reason or null. */
        Map<String, String> findUsed(List<String> keys) throws Exception;
    }

    void list(String folder, Consumer<Store.Listed> each) throws InterruptedException {
        try {
            store.list(folder, each);
        } catch (InterruptedException | UncheckedIOException own) {
            throw own;
        } catch (Exception error) {
            throw new LeaseException(Say.STORE_UNLISTED.of(error), error);
        }
    }
}
