package leasehold.internal.files;

import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import leasehold.Store;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/** Tests a worker's store before a deletion relies on it. The rules are in tests/clients/rules/stores.txt. */
public final class StoreCheck {
    private static final int KEYS_MAX = 20;
    private static final int SAMPLE_MAX = 100;
    private static final int ERRORS_MAX = 3;
    private static final long AGAIN_MS = 300_000;

    /** What the database knows. */
    public interface Evidence {
        /** Keys that the store should have. */
        List<String> sample() throws Exception;

        boolean haveBegun(List<String> keys) throws Exception;
    }

    /** The store is down, or the worker may only delete. */
    private static final class CannotTell extends Exception {
        private static final long serialVersionUID = 1;

        CannotTell(Exception cause) {
            super(cause);
        }
    }

    private final Store store;
    private final Quarantine quarantine;
    private final boolean isOn;
    private Object provedVolume;
    private long silentUntil;

    public StoreCheck(Store store, Quarantine quarantine, boolean isOn) {
        this.store = store;
        this.quarantine = quarantine;
        this.isOn = isOn;
    }

    /** What is wrong with the store, or null. One file is proof: of the keys that are due, or of those in use. */
    public synchronized String fault(List<String> keys, Evidence evidence) throws Exception {
        Object volume = store instanceof FolderStore folder ? folder.volume() : store;
        if (volume.equals(provedVolume) || Link.now() < silentUntil) {
            return null;
        }
        String found;
        List<String> used = List.of();
        try {
            found = find(keys.stream().limit(KEYS_MAX).toList());
            if (found == null) {
                used = evidence.sample().stream().distinct().limit(SAMPLE_MAX).toList();
                found = find(used);
            }
        } catch (CannotTell cause) {
            Link.LOG.info("the store was not tested, because it does not say whether a file exists: {}",
                    cause.getMessage());
            silentUntil = Link.now() + AGAIN_MS;
            return null;
        }
        if (found == null && !used.isEmpty()) {
            return Say.WRONG_STORE.of(used.size(), used.get(0));
        }
        if (found == null) { // an earlier attempt may have deleted the last file
            return !keys.isEmpty() && store instanceof FolderStore folder && folder.isBlank() && !evidence.haveBegun(keys)
                    ? Say.STORE_BLANK.of(keys.get(0)) : null;
        }
        String fault = isOn ? probe(found) : null;
        provedVolume = fault == null ? volume : null;
        return fault;
    }

    /** A store may refuse to look for a value that is no key. */
    private String find(List<String> keys) throws CannotTell, InterruptedException {
        int errors = 0;
        for (String name : keys) {
            try {
                String key = store.canonicalKey(name);
                if (store.exists(key) || isOn && !quarantine.copiesOf(key).isEmpty()) {
                    return key;
                }
            } catch (NoSuchFileException missing) {
                Link.LOG.trace("the store's folder is missing");
            } catch (InterruptedException interrupt) {
                throw interrupt;
            } catch (Exception error) {
                if (++errors == Math.min(ERRORS_MAX, keys.size())) {
                    throw new CannotTell(error);
                }
            }
        }
        return null;
    }

    /** It lies beside a real file, because a policy may allow only some folders. */
    private String probe(String beside) {
        String folder = beside.substring(0, beside.lastIndexOf('/') + 1);
        String key = store.canonicalKey(folder + ".leasehold-probe-" + Quarantine.token());
        try {
            store.putProbe(key);
        } catch (UnsupportedOperationException none) {
            return null;
        } catch (Exception error) {
            Link.LOG.warn(Say.PROBE_REFUSED.of(error));
            return null;
        }
        String step = "move";
        try {
            quarantine.putAway(key, List.of());
            step = "find";
            List<String> copies = quarantine.copiesOf(key);
            if (store.exists(key) || copies.isEmpty()) {
                throw new IOException("it is not in the quarantine after its move");
            }
            step = "bring back";
            quarantine.bringBack(key, copies);
            if (!store.exists(key)) {
                throw new IOException("it is not in its place after its move");
            }
            return null;
        } catch (Exception error) {
            return Say.STORE_UNFIT.of(step, error);
        } finally {
            remove(key);
        }
    }

    private void remove(String probe) {
        try {
            store.delete(probe);
            quarantine.delete(quarantine.copiesOf(probe));
        } catch (Exception error) {
            Link.LOG.debug("the probe {} may remain: {}", probe, error.toString());
        }
    }
}
