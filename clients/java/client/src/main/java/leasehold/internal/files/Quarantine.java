package leasehold.internal.files;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.Store;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * What a Deleter with a quarantine does in the store. The rules are in tests/clients/rules/deletions.txt. The store
 * alone says where a file is, so each step can be repeated after a crash or a restore of the database. A file lies at
 * .quarantine/~/KEY/RANDOM, which only a listing finds. Release 0.6.0 has put files at .quarantine/KEY.
 */
public final class Quarantine {
    /** The payload of the outbox's row that ends a quarantine. */
    public static final JsonNode PURGE = Wire.object().put("leasehold.purge", true);
    /** The default time from a file's move into the quarantine to its purge. */
    public static final Duration DEFAULT_PERIOD = Duration.ofDays(30);
    public static final String OPT_OUT_LINE = ".withoutQuarantine()";
    static final String FOLDER = ".quarantine/";
    static final String HIDDEN = FOLDER + "~/";
    private static final Pattern COPY = Pattern.compile(
            Pattern.quote(HIDDEN) + "(.+)/[0-9a-f]{32}|" + Pattern.quote(FOLDER) + "(.+)", Pattern.DOTALL);
    private static final SecureRandom RANDOM = new SecureRandom();

    record Version(String key, String id) {}

    final Store store;
    /** Whether a listing has found the first file that was moved. It is null before that move. */
    private volatile Boolean canHide;

    public Quarantine(Store store) {
        this.store = store;
    }

    /** Returns the key that a quarantined copy had before its move, or null for any other object. */
    public static String originalOf(String key) {
        Matcher found = COPY.matcher(key);
        return found.matches() ? Objects.requireNonNullElse(found.group(1), found.group(2)) : null;
    }

    static String token() {
        byte[] bytes = new byte[16];
        RANDOM.nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    /** Brings a used file back. If a new file has the key by now, the quarantined copy waits for its purge. */
    public Fate keep(String key, String reason, boolean isPurge) throws Exception {
        List<String> copies = copiesOf(key);
        if (copies.isEmpty()) {
            return leave(key, reason);
        }
        if (!store.exists(store.canonicalKey(key))) {
            bringBack(key, copies);
            return new Fate("restored", reason);
        }
        if (isPurge) {
            delete(copies);
            return new Fate("kept", reason);
        }
        return new Fate("kept", reason).withPurge();
    }

    /** Returns the fate of a file in use that needs no move. */
    public Fate leave(String key, String reason) throws InterruptedException {
        try {
            if (!store.exists(store.canonicalKey(key)) && copiesOf(key).isEmpty()) {
                return Fate.lost(Messages.FILE_LOST.of(Objects.toString(reason, "your check")));
            }
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) { // The worker may only be allowed to delete.
            Link.LOG.debug("the store does not say whether it has {}: {}", key, error.toString());
        }
        return new Fate("kept", reason);
    }

    /** Moves an unused file into the quarantine, or purges its copies there. */
    public Fate remove(String name, boolean isPurge) throws Exception {
        String key = store.canonicalKey(name);
        boolean isThere = store.exists(key);
        List<String> copies = copies(key, name);
        if (isPurge) {
            delete(copies);
            return isThere ? new Fate("kept", "it is in the store again") : Fate.DELETED;
        }
        if (isThere) {
            putAway(key, copies);
        }
        String reason = isThere || !copies.isEmpty() ? null : "the store did not have it";
        return new Fate("quarantined", reason).withPurge();
    }

    /** Lists the file's quarantined copies, newest first. Only a crash or a race of workers leaves several. */
    public List<String> copiesOf(String name) throws Exception {
        return copies(store.canonicalKey(name), name);
    }

    /** Lists the stored versions of the file, and of each copy that it has ever had. */
    Set<Version> versionsOf(String key) throws Exception {
        Set<Version> versions = new LinkedHashSet<>();
        for (String place : List.of(key, FOLDER + key, HIDDEN + key + "/")) {
            store.storedVersions(place, (found, id) -> {
                if (key.equals(found) || key.equals(originalOf(found))) {
                    versions.add(new Version(found, id));
                }
            });
        }
        return versions;
    }

    /** The file replaces an older copy, so that two workers with one key never delete each other's copies. */
    void putAway(String key, List<String> copies) throws Exception {
        String guessable = FOLDER + key;
        String newPlace = Boolean.FALSE.equals(canHide) ? guessable : HIDDEN + key + "/" + token();
        String target = copies.stream().filter(copy -> !copy.equals(guessable)).min(Comparator.naturalOrder())
                .orElse(newPlace);
        try {
            store.move(key, target);
        } catch (NoSuchFileException missing) { // A store whose keys have no folders may be unable to create any.
            if (canHide != null || !store.exists(key)) {
                throw missing;
            }
            target = key;
        }
        if (canHide == null) {
            canHide = hiddenCopies(key).contains(target) || !store.exists(target);
        }
        if (!canHide && !target.equals(guessable)) {
            Link.LOG.warn(Messages.QUARANTINE_GUESSABLE.of());
            store.move(target, guessable);
        }
        String kept = canHide ? target : guessable;
        delete(copies.stream().filter(copy -> !copy.equals(kept)).toList());
    }

    /** A link comes back with the file to which it leads. */
    void bringBack(String name, List<String> ownCopies) throws Exception {
        String key = store.canonicalKey(name);
        List<String> copies = ownCopies;
        for (int round = 0; round <= Links.MAX && !copies.isEmpty(); round++) {
            store.move(copies.get(0), key);
            delete(copies.subList(1, copies.size()));
            List<String> targets = Links.targetsOf(store, key);
            if (targets.isEmpty()) {
                return;
            }
            key = targets.get(targets.size() - 1);
            copies = store.exists(key) ? List.of() : copiesOf(key);
        }
    }

    void delete(List<String> copies) throws Exception {
        for (String copy : copies) {
            store.delete(copy);
        }
    }

    /** Up to release 0.7.0, a file that was named through a link to its folder was put away under that name. */
    private List<String> copies(String key, String name) throws Exception {
        List<String> copies = new ArrayList<>();
        boolean hasOwnPlace = !name.equals(key) && !Spelling.isUntidy(name);
        List<String> spellings = hasOwnPlace ? List.of(key, name) : List.of(key);
        for (String spelled : spellings) {
            copies.addAll(hiddenCopies(spelled));
            if (store.exists(FOLDER + spelled)) {
                copies.add(FOLDER + spelled);
            }
        }
        return copies;
    }

    private List<String> hiddenCopies(String key) throws Exception {
        List<Store.Listed> listed = new ArrayList<>();
        try {
            store.list(HIDDEN + key + "/", listed::add);
        } catch (UnsupportedOperationException | NoSuchFileException none) {
            return List.of();
        } catch (UncheckedIOException error) {
            if (!(error.getCause() instanceof NoSuchFileException)) {
                throw error;
            }
        }
        return listed.stream().sorted(Comparator.comparing(Store.Listed::changed).reversed()).map(Store.Listed::key)
                .filter(copy -> !copy.equals(FOLDER + key) && key.equals(originalOf(copy))).toList();
    }
}
