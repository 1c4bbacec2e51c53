package leasehold.spring;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import leasehold.FileColumns;
import leasehold.Handler;
import leasehold.Store;

/**
 * A bean with the settings for the {@link StoredFile} attributes of one kind. With a store, it also runs the kind's
 * worker, in place of an {@link ItemHandler}.
 */
public final class FileKind {
    final String name;
    final List<String> held = new ArrayList<>();
    FileColumns columns = new FileColumns();
    Store store;
    Duration quarantine;
    UnaryOperator<String> key;
    Handler<String, Exception> after = any -> { };
    int concurrency = 4;

    public FileKind(String name) {
        this.name = Objects.requireNonNull(name);
    }

    public FileKind store(Store files) {
        store = files;
        return this;
    }

    /** An unused file is only moved out of reach for so long. It needs a store. */
    public FileKind quarantine(Duration period) {
        quarantine = period;
        return this;
    }

    /**
     * For columns of values such as URLs: returns the key that a value contains, or null for a file of another store.
     * It applies to the marked attributes and to those of {@link #holding}.
     */
    public FileKind key(UnaryOperator<String> keyOfValue) {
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
}
