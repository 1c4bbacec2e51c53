package leasehold;

import java.time.Duration;
import java.util.function.Predicate;
import javax.sql.DataSource;
import leasehold.internal.files.Quarantine;
import leasehold.internal.text.Messages;

/** The options of a {@link Deleter}, which describes them. They change only before their Deleter is created. */
final class DeleterOptions {
    final Deleter.InUse inUse;
    final Handler<String, Exception> delete;
    /** It is null if the application has passed only a function that deletes. */
    final Store store;
    Deleter.Forget forget = (connection, keys) -> { };
    DataSource database;
    Predicate<Exception> isPermanent = error -> false;
    /** It is null if the application has chosen to delete without a quarantine. */
    Duration quarantine = Quarantine.DEFAULT_PERIOD;
    /** The checked and the ignored columns. A check function of the application's own has only ignored ones. */
    FileColumns declared;
    Handler<String, Exception> after = key -> { };

    DeleterOptions(Deleter.InUse inUse, Handler<String, Exception> delete, Store store) {
        this.inUse = inUse;
        this.delete = delete;
        this.store = store;
        declared = inUse instanceof FileColumns columns ? columns : new FileColumns();
    }

    DeleterOptions copy() {
        var copy = new DeleterOptions(inUse, delete, store);
        copy.forget = forget;
        copy.database = database;
        copy.isPermanent = isPermanent;
        copy.quarantine = quarantine;
        copy.declared = declared;
        copy.after = after;
        return copy;
    }

    boolean hasQuarantine() {
        return quarantine != null;
    }

    /** The choice cannot be checked earlier, because it is made after the constructor. */
    void requireStoreForQuarantine() {
        if (hasQuarantine() && store == null) {
            throw new IllegalStateException(Messages.QUARANTINE_NEEDS_STORE.of(Quarantine.OPT_OUT_LINE));
        }
    }

    void requireStore() {
        if (store == null) {
            throw new IllegalStateException("this needs a Store: pass one instead of a function that deletes");
        }
    }
}
