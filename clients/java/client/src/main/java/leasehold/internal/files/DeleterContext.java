package leasehold.internal.files;

import java.io.UncheckedIOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import leasehold.Store;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/** The store and the database of one kind, as one batch, report, restore or erasure uses them. */
public final class DeleterContext implements StoreCheck.Evidence {
    /** The most keys that one pass over the columns looks for. */
    static final int KEYS_IN_MEMORY = 100_000;

    final OutboxDatabase database;
    final References references;
    final Quarantine quarantine;
    final boolean hasQuarantine;
    final Store store;
    final String kind;
    final OutboxTable table;
    private Aliases aliases;

    public DeleterContext(OutboxDatabase database, References references, Quarantine quarantine,
            boolean hasQuarantine) {
        this.database = database;
        this.references = references;
        this.quarantine = quarantine;
        this.hasQuarantine = hasQuarantine;
        store = quarantine.store;
        kind = database.kind();
        table = database.table();
    }

    /** Reads all links of the store, and all unusual names in the columns. */
    public Aliases survey() throws Exception {
        var surveyed = new Aliases(store, references);
        Spelling spelling = Spelling.of(store);
        if (spelling != Spelling.EXACT && !references.columns().isEmpty()) {
            database.inTransaction(connection -> {
                for (Column column : references.columns()) {
                    column.unusualNames(connection, references.scope(), spelling, surveyed::learn);
                }
            });
        }
        return surveyed;
    }

    /** Without a quarantine, no second check follows. So the survey must have begun after the keys were sent. */
    public long earliestSurvey(List<String> keys) throws Exception {
        if (hasQuarantine || Spelling.of(store) == Spelling.EXACT) {
            return Long.MIN_VALUE;
        }
        Duration age = database.query(connection -> table.timeSinceSent(connection, kind, keys));
        return Link.now() - age.toMillis();
    }

    public void useAliases(Aliases surveyed) {
        aliases = surveyed;
    }

    /** A context that has got no aliases surveys them when it first needs them. */
    public Aliases aliases() throws Exception {
        if (aliases == null) {
            aliases = survey();
        }
        return aliases;
    }

    /** Returns each key that the worker would keep, with the reason or null. */
    Map<String, String> findUsed(List<String> keys) throws Exception {
        Map<String, String> used = new HashMap<>();
        int pageSize = references.areDeclared() ? keys.size() : Usage.KEYS_PER_QUESTION;
        for (List<String> page : Spool.pages(keys, pageSize)) {
            Aliases known = aliases();
            used.putAll(database.query(connection -> known.findUsed(connection, page)));
        }
        return used;
    }

    /** It leaves out placeholders, which may be served from elsewhere. */
    @Override
    public List<String> sample() throws Exception {
        List<String> keys = new ArrayList<>();
        for (Column column : references.columns()) {
            keys.addAll(database.query(connection -> column.sample(connection, references.scope())));
        }
        keys.removeAll(references.namedInCode().apply(keys).keySet());
        return keys;
    }

    @Override
    public boolean haveBegun(List<String> keys) throws Exception {
        return database.query(connection -> table.haveBegun(connection, kind, keys));
    }

    /** There are none before the set-up, when a report may run already. */
    Map<String, List<String>> successors(List<String> keys) throws Exception {
        return database.query(
                connection -> table.isInstalled(connection) ? table.successors(connection, kind, keys) : Map.of());
    }

    List<String> upcomingPurges() throws Exception {
        return database.query(connection -> table.upcomingPurges(connection, kind, KEYS_IN_MEMORY));
    }

    public String place() throws Exception {
        return database.query(table::place);
    }

    /** The installation is null for a command. */
    public StoreOwners.Applicant applicant(String installation) throws Exception {
        return new StoreOwners.Applicant(place(), installation, this::isCopy);
    }

    private boolean isCopy() throws Exception {
        try {
            database.inTransaction(table::requireOriginal);
            return false;
        } catch (SQLException error) {
            if (!OutboxTable.HELD.equals(error.getSQLState())) {
                throw error;
            }
            return true;
        }
    }

    void list(String folder, Consumer<Store.Listed> each, BiConsumer<String, Exception> onUnreadable)
            throws InterruptedException {
        Consumer<Store.Listed> withoutMarks = object -> {
            if (!StoreOwners.MARKS.equals(Quarantine.originalOf(object.key()))) {
                each.accept(object);
            }
        };
        try {
            if (store instanceof FolderStore folderStore) {
                folderStore.list(folder, withoutMarks, onUnreadable);
            } else {
                store.list(folder, withoutMarks);
            }
        } catch (InterruptedException | UncheckedIOException notOfTheStore) {
            throw notOfTheStore;
        } catch (Exception error) {
            throw Messages.STORE_UNLISTED.reason(error).toException(error);
        }
    }
}
