package leasehold.internal.files;

import java.io.UncheckedIOException;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import leasehold.Handler;
import leasehold.LeaseException;
import leasehold.Outbox;
import leasehold.Store;
import leasehold.internal.text.Say;

/** A Deleter's parts, for its report, its restore and its erasure. */
public record DeleterContext(String kind, Outbox outbox, Store store, Quarantine quarantine, Database database, Check check,
        Declared declared, boolean hasQuarantine) implements StoreCheck.Evidence {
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

    @Override
    public List<String> sample() throws Exception {
        List<String> keys = new ArrayList<>();
        for (Column column : declared.columns()) {
            database.inTransaction(connection -> keys.addAll(column.sample(connection, declared.scope())));
        }
        keys.removeAll(declared.rest().findUsed(keys).keySet()); // a placeholder may be served from elsewhere
        return keys;
    }

    @Override
    public boolean haveBegun(List<String> keys) throws Exception {
        boolean[] answer = new boolean[1];
        database.inTransaction(connection -> answer[0] = outbox.table().haveBegun(connection, kind, keys));
        return answer[0];
    }

    /** That of one queued file, or those of all if the key is null. */
    Map<String, String> successors(String key) throws Exception {
        Map<String, String> found = new HashMap<>();
        database.inTransaction(connection -> found.putAll(outbox.table().successors(connection, kind, key)));
        return found;
    }

    void list(String folder, Consumer<Store.Listed> each, BiConsumer<String, Exception> skip)
            throws InterruptedException {
        try {
            if (store instanceof FolderStore own) {
                own.list(folder, each, skip);
            } else {
                store.list(folder, each);
            }
        } catch (InterruptedException | UncheckedIOException own) {
            throw own;
        } catch (Exception error) {
            throw new LeaseException(Say.STORE_UNLISTED.of(error), error);
        }
    }
}
