package leasehold.spring;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import leasehold.FileColumns;
import leasehold.Handler;
import leasehold.Store;
import leasehold.annotation.Nullable;
import leasehold.internal.files.Quarantine;
import leasehold.internal.jdbc.OutboxTable;

/**
 * A bean with the settings for the {@link StoredFile} attributes of one kind. With a store, it also runs the kind's
 * worker, in place of an {@link ItemHandler}.
 */
public final class FileKind {
    final String name;
    final List<String> held = new ArrayList<>();
    FileColumns columns = new FileColumns();
    Store store;
    /** It is null if the application has chosen to delete without a quarantine. */
    Duration quarantine = Quarantine.DEFAULT_PERIOD;
    UnaryOperator<String> key;
    Handler<String, Exception> after = any -> { };
    int concurrency = 4;
    volatile FileQueue queue;

    public FileKind(String name) {
        this.name = Objects.requireNonNull(name);
    }

    public FileKind store(Store files) {
        store = files;
        return this;
    }

    /** An unused file is only moved out of reach for so long. The default is 30 days. It needs a store. */
    public FileKind quarantine(Duration period) {
        quarantine = Objects.requireNonNull(period, "to have no quarantine, call withoutQuarantine");
        return this;
    }

    /** An unused file is deleted for good after its first check, even if an undeclared column names it. */
    public FileKind withoutQuarantine() {
        quarantine = null;
        return this;
    }

    /**
     * For columns of values such as URLs: returns a value's key, or null for a file of another store.
     * It applies to the marked attributes and to those of {@link #holding}.
     */
    public FileKind key(UnaryOperator<@Nullable String> keyOfValue) {
        key = keyOfValue;
        return this;
    }

    /** Adds a column, as table.column or schema.table.column, whose values are like those of a marked attribute. */
    public FileKind holding(String column) {
        held.add(column);
        return this;
    }

    /** Adds a column in whose text keys may occur anywhere, as in JSON or HTML. */
    public FileKind containing(String column) {
        columns = columns.containing(column);
        return this;
    }

    /** Adds patterns of the keys that your code names, such as placeholders. They are never queued or locked. */
    public FileKind keep(String... patterns) {
        columns = columns.keep(patterns);
        return this;
    }

    /** Adds patterns of the schema.table.column whose rows need no file, such as backup.*. */
    public FileKind ignore(String... patterns) {
        columns = columns.ignore(patterns);
        return this;
    }

    /** Follows each deletion, at least once. */
    public FileKind after(Handler<String, Exception> hook) {
        after = hook;
        return this;
    }

    /** The worker's threads, if it has a store. The default is 4. */
    public FileKind concurrency(int threads) {
        concurrency = threads;
        return this;
    }

    /**
     * Takes the place of a deletion in the store, for a library or code of your own. The key gets the longest delay of
     * the marked attributes, and the usual check. In a transaction, it is queued when that has ended, in either way.
     */
    public void enqueue(String fileKey) {
        if (queue == null) {
            throw new IllegalStateException("the FileKind " + name + " must be a bean of a started application");
        }
        if (!OutboxTable.isKey(fileKey)) {
            throw new IllegalArgumentException(
                    "invalid key '" + fileKey + "': it must have 1 to 1200 bytes and no control characters");
        }
        if (columns.patternOf(fileKey).isEmpty()) {
            queue.add(fileKey);
        }
    }
}
