package leasehold;

import java.time.Duration;
import java.util.function.Predicate;
import javax.sql.DataSource;

/** The options of a {@link Deleter}, which describes them. They change only before their Deleter is created. */
final class DeleterOptions {
    final Deleter.InUse inUse;
    final Handler<String, Exception> delete;
    /** It is null if the application has passed only a function that deletes. */
    final Store store;
    Deleter.Forget forget = (connection, keys) -> { };
    DataSource database;
    Predicate<Exception> isPermanent = error -> false;
    Duration quarantine;
    Handler<String, Exception> after = key -> { };

    DeleterOptions(Deleter.InUse inUse, Handler<String, Exception> delete, Store store) {
        this.inUse = inUse;
        this.delete = delete;
        this.store = store;
    }

    DeleterOptions copy() {
        var copy = new DeleterOptions(inUse, delete, store);
        copy.forget = forget;
        copy.database = database;
        copy.isPermanent = isPermanent;
        copy.quarantine = quarantine;
        copy.after = after;
        return copy;
    }

    boolean hasQuarantine() {
        return quarantine != null;
    }

    void requireStore() {
        if (store == null) {
            throw new IllegalStateException("this needs a Store: pass one instead of a function that deletes");
        }
    }
}
