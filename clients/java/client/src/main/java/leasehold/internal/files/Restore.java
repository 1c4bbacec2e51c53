package leasehold.internal.files;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import leasehold.Finding;
import leasehold.TooLateException;
import leasehold.internal.text.Say;

/** Brings files back from the quarantine. It goes by the store, so it also works after a restore of the database. */
public final class Restore {
    private final DeleterContext context;
    private final List<Finding> findings = new ArrayList<>();

    public Restore(DeleterContext context) {
        this.context = context;
    }

    public List<Finding> run(Collection<String> named) throws Exception {
        for (String key : named) {
            findings.add(restore(key, "an operator named it"));
        }
        List<String> page = new ArrayList<>();
        try (Spool keys = new Spool()) {
            context.list(Quarantine.FOLDER,
                    copy -> Optional.ofNullable(Quarantine.originalOf(copy.key())).ifPresent(keys::add),
                    (folder, error) -> findings.add(new Finding("failed", folder, null,
                            Say.FOLDER_UNREADABLE.of(error))));
            keys.read(row -> {
                if (page.add(row[0]) && page.size() == DeleterContext.PAGE) {
                    ifUsed(page);
                    page.clear();
                }
            });
        }
        return ifUsed(page);
    }

    /** Returns all findings so far. */
    List<Finding> ifUsed(List<String> page) throws Exception {
        for (Map.Entry<String, String> used : new TreeMap<>(context.check().findUsed(page)).entrySet()) {
            if (!context.store().exists(context.store().canonicalKey(used.getKey()))) {
                findings.add(restore(used.getKey(), used.getValue()));
            }
        }
        return findings;
    }

    /** The key's lock keeps a purge away meanwhile. */
    private Finding restore(String name, String reason) throws InterruptedException {
        String key = context.store().canonicalKey(name);
        try {
            List<String> copies = context.quarantine().copiesOf(name);
            if (copies.isEmpty()) {
                return new Finding("failed", key, null, "it is not in the quarantine");
            }
            if (context.store().exists(key)) {
                return new Finding("failed", key, null, Say.KEY_TAKEN.of());
            }
            context.database().inTransaction(connection -> {
                context.outbox().reference(connection, key);
                context.outbox().table().remember(connection, context.kind(), List.of(key), "restored", reason);
                context.quarantine().bringBack(key, copies);
            });
            return new Finding("restored", key, null, reason == null ? "in use" : reason);
        } catch (TooLateException late) {
            return new Finding("failed", key, null, Say.RESTORE_BUSY.of());
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            return new Finding("failed", key, null, error.toString());
        }
    }
}
