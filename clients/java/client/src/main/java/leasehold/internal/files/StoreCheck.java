package leasehold.internal.files;

import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import leasehold.Store;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/** Tests a worker's store before a deletion relies on it. The rules are in tests/clients/rules/stores.txt. */
public final class StoreCheck {
    /** These limits bound the calls of the store that one check makes. */
    private static final int DUE_KEYS_MAX = 20;
    private static final int SAMPLE_MAX = 100;
    private static final int ERRORS_MAX = 3;
    private static final long RETRY_MS = 300_000;

    /** What the database knows about the store. */
    public interface Evidence {
        /** Returns some keys that the store should have. */
        List<String> sample() throws Exception;

        /** Tells whether an earlier attempt has begun to delete all of these keys. */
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
    private final boolean hasQuarantine;
    private Object passedVolume;
    private long retryAt;

    public StoreCheck(Quarantine quarantine, boolean hasQuarantine) {
        store = quarantine.store;
        this.quarantine = quarantine;
        this.hasQuarantine = hasQuarantine;
    }

    /** Returns what is wrong with the store, or null. One file that is due or in use shows that it is the right one. */
    public synchronized String fault(List<String> keys, Evidence evidence) throws Exception {
        Object volume = store instanceof FolderStore folder ? folder.volume() : store;
        if (volume.equals(passedVolume) || Link.now() < retryAt) {
            return null;
        }
        String found;
        List<String> used = List.of();
        try {
            found = firstStored(keys.stream().limit(DUE_KEYS_MAX).toList());
            if (found == null) {
                used = evidence.sample().stream().distinct().limit(SAMPLE_MAX).toList();
                found = firstStored(used);
            }
        } catch (CannotTell cause) {
            if (hasQuarantine) {
                return Messages.STORE_SILENT.of(cause.getMessage(), Quarantine.OPT_OUT_LINE);
            }
            Link.LOG.info("the store was not tested, because it does not say whether a file exists: {}",
                    cause.getMessage());
            retryAt = Link.now() + RETRY_MS;
            return null;
        }
        if (found == null && !used.isEmpty()) {
            return Messages.WRONG_STORE.of(used.size(), used.get(0));
        }
        if (found == null) {
            boolean isBlank = !keys.isEmpty() && store instanceof FolderStore folder && folder.isBlank();
            // An earlier attempt may have deleted the last file.
            return isBlank && !evidence.haveBegun(keys) ? Messages.STORE_BLANK.of(keys.get(0)) : null;
        }
        String fault = hasQuarantine ? probe(found) : null;
        passedVolume = fault == null ? volume : null;
        return fault;
    }

    public synchronized boolean hasPassed() {
        return passedVolume != null;
    }

    /** Allows a few errors, because a store may refuse to look for a value that is no key. */
    private String firstStored(List<String> keys) throws CannotTell, InterruptedException {
        int errors = 0;
        for (String name : keys) {
            try {
                String key = store.canonicalKey(name);
                if (store.exists(key) || hasQuarantine && !quarantine.copiesOf(key).isEmpty()) {
                    return key;
                }
            } catch (NoSuchFileException missing) {
                Link.LOG.trace("the store's folder is missing");
            } catch (InterruptedException interrupt) {
                throw interrupt;
            } catch (Exception error) {
                errors++;
                if (errors == Math.min(ERRORS_MAX, keys.size())) {
                    throw new CannotTell(error);
                }
            }
        }
        return null;
    }

    /** Tests the quarantine with a file beside a real one, because a policy may allow only some folders. */
    private String probe(String beside) {
        String folder = beside.substring(0, beside.lastIndexOf('/') + 1);
        String key = store.canonicalKey(folder + ".leasehold-probe-" + Quarantine.token());
        try {
            store.putProbe(key);
        } catch (UnsupportedOperationException none) {
            return faultOfMove(key);
        } catch (Exception error) {
            Link.LOG.warn(Messages.PROBE_REFUSED.of(error));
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
            return Messages.STORE_UNFIT.of(step, error, Quarantine.OPT_OUT_LINE);
        } finally {
            remove(key);
        }
    }

    /** Without a probe, the move of a missing file still shows whether the store has implemented the method. */
    private String faultOfMove(String missingKey) {
        try {
            store.move(missingKey, missingKey + "-moved");
        } catch (UnsupportedOperationException error) {
            return Messages.STORE_UNFIT.of("move", error, Quarantine.OPT_OUT_LINE);
        } catch (Exception error) {
            Link.LOG.debug("the store has refused to move a missing file, as it should: {}", error.toString());
        }
        return null;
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
