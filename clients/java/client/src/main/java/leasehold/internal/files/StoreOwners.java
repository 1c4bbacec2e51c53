package leasehold.internal.files;

import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.Callable;
import leasehold.Store;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/**
 * Keeps a copy of the database from deleting in the original's store. The rules are in tests/clients/rules/owners.txt.
 *
 * <p>A dump copies every row, so the store itself says who may delete in it. Each owner has a mark in the quarantine,
 * whose name is the database's place followed by a digest of its Leasehold installation. A dump gets another place. A
 * snapshot of the whole server keeps the place, but its workers then use another installation.
 */
public final class StoreOwners {
    /** The marks lie where the quarantined copies of this key would. */
    static final String MARKS = ".leasehold-owner";
    private static final String FOLDER = Quarantine.HIDDEN + MARKS + "/";
    private static final int DIGEST_LENGTH = 16;
    private static final String UNKNOWN_INSTALLATION = "0".repeat(DIGEST_LENGTH);
    private static final String CLAIM = "run the application with --leasehold.files.command=claim, "
            + "or call Deleter.claimStore";
    private static final String NO_PROBES = "it has no method putProbe";
    /** A running worker notices after this time that another database has claimed its store. */
    private static final long RECHECK_MS = 60_000;

    /**
     * A worker or a command that wants to change the store.
     *
     * @param installation null for a command, which does not connect to Kafka
     * @param isCopy tells whether the outbox was installed in another place, and came here in a dump
     */
    public record Applicant(String place, String installation, Callable<Boolean> isCopy) {}

    private final Quarantine quarantine;
    private final Store store;
    private final boolean hasQuarantine;
    private volatile long confirmedUntil = Long.MIN_VALUE;

    public StoreOwners(Quarantine quarantine, boolean hasQuarantine) {
        this.quarantine = quarantine;
        this.hasQuarantine = hasQuarantine;
        store = quarantine.store;
    }

    public boolean isConfirmed() {
        return Link.now() < confirmedUntil;
    }

    /** Returns null if the applicant owns the store or is the first to ask, and otherwise the reason to refuse it. */
    public String fault(Applicant applicant, boolean mayMark) throws Exception {
        List<String> marks = List.of();
        try {
            marks = quarantine.copiesOf(MARKS);
        } catch (NoSuchFileException missing) {
            Link.LOG.debug("the store lacks its folder, as it may until it has a file");
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            if (hasQuarantine) {
                return Messages.STORE_SILENT.of(error, Quarantine.OPT_OUT_LINE);
            }
            warnUnmarked(error.getClass().getSimpleName()); // The worker may only be allowed to delete.
        }
        if (!marks.isEmpty()) {
            return isOwner(applicant, marks) ? null : Messages.STORE_FOREIGN.of(CLAIM);
        }
        if (applicant.isCopy.call()) {
            return Messages.STORE_UNCLAIMED.of(CLAIM);
        }
        if (mayMark && applicant.installation != null) {
            markFirstOwner(markOf(applicant));
        }
        return null;
    }

    /** Leaves a mark for the next worker of this database, which adds its installation. */
    public void claim(String place, boolean shares) throws Exception {
        String claim = claimOf(place);
        try {
            store.putProbe(claim);
        } catch (UnsupportedOperationException none) {
            throw Messages.STORE_UNMARKED.reason(NO_PROBES).toException(none);
        }
        if (!shares) {
            quarantine.delete(quarantine.copiesOf(MARKS).stream().filter(mark -> !mark.equals(claim)).toList());
        }
    }

    private boolean isOwner(Applicant applicant, List<String> marks) throws Exception {
        if (applicant.installation == null) {
            return marks.stream().anyMatch(mark -> mark.startsWith(FOLDER + applicant.place));
        }
        String own = markOf(applicant);
        String claim = claimOf(applicant.place);
        if (marks.contains(claim)) {
            store.putProbe(own);
            store.delete(claim);
        } else if (!marks.contains(own)) {
            return false;
        }
        confirmedUntil = Link.now() + RECHECK_MS;
        return true;
    }

    private void markFirstOwner(String mark) throws InterruptedException {
        try {
            store.putProbe(mark);
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (UnsupportedOperationException none) {
            warnUnmarked(NO_PROBES);
        } catch (Exception error) {
            warnUnmarked(error.getClass().getSimpleName());
        }
    }

    private static void warnUnmarked(String cause) {
        Scope.warnOnce(Messages.STORE_UNMARKED.of(cause));
    }

    private static String claimOf(String place) {
        return FOLDER + place + UNKNOWN_INSTALLATION;
    }

    private static String markOf(Applicant applicant) throws NoSuchAlgorithmException {
        byte[] digest = MessageDigest.getInstance("SHA-256")
                .digest(applicant.installation.getBytes(StandardCharsets.UTF_8));
        return FOLDER + applicant.place + HexFormat.of().formatHex(digest).substring(0, DIGEST_LENGTH);
    }
}
