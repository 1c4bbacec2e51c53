package leasehold.internal.files;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import leasehold.Finding;
import leasehold.TooLateException;
import leasehold.internal.text.Messages;

/** Brings files back from the quarantine. It goes by the store, so it also works after a restore of the database. */
public final class Restore {
    /** The reason in the fate of a file that an operator has asked for. */
    static final String NAMED_BY_OPERATOR = "an operator named it";

    private final DeleterContext context;

    public Restore(DeleterContext context) {
        this.context = context;
    }

    /** Restores the named files, and then every quarantined file that is in use. */
    public List<Finding> run(Collection<String> named) throws Exception {
        List<Finding> findings = new ArrayList<>();
        for (String key : named) {
            findings.add(restore(key, NAMED_BY_OPERATOR));
        }
        BiConsumer<String, Exception> onUnreadable =
                (folder, error) -> findings.add(new Finding("failed", folder, null,
                        Messages.FOLDER_UNREADABLE.of(error)));
        try (Spool keys = new Spool()) {
            context.list(Quarantine.FOLDER, copy -> {
                String original = Quarantine.originalOf(copy.key());
                if (original != null) {
                    keys.add(original);
                }
            }, onUnreadable);
            keys.readPages(DeleterContext.KEYS_IN_MEMORY, row -> row[0], page -> findings.addAll(restoreUsed(page)));
        }
        return findings;
    }

    List<Finding> restoreUsed(List<String> keys) throws Exception {
        List<Finding> findings = new ArrayList<>();
        for (Map.Entry<String, String> used : new TreeMap<>(context.findUsed(keys)).entrySet()) {
            if (!context.store.exists(context.store.canonicalKey(used.getKey()))) {
                findings.add(restore(used.getKey(), used.getValue()));
            }
        }
        return findings;
    }

    /** The reference locks the key, which keeps a purge away during the move. */
    private Finding restore(String name, String reason) throws InterruptedException {
        String key = context.store.canonicalKey(name);
        try {
            List<String> copies = context.quarantine.copiesOf(name);
            if (copies.isEmpty()) {
                return new Finding("failed", key, null, "it is not in the quarantine");
            }
            if (context.store.exists(key)) {
                return new Finding("failed", key, null, Messages.KEY_TAKEN.of());
            }
            context.database.inTransaction(connection -> {
                context.database.outbox().reference(connection, key);
                context.table.remember(connection, context.kind, List.of(key), "restored", reason);
                context.quarantine.bringBack(key, copies);
            });
            return new Finding("restored", key, null, reason == null ? "in use" : reason);
        } catch (TooLateException late) {
            return new Finding("failed", key, null, Messages.RESTORE_BUSY.of());
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            return new Finding("failed", key, null, error.toString());
        }
    }
}
