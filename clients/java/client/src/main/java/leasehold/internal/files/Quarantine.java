package leasehold.internal.files;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.Store;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/**
 * What a Deleter with a quarantine does in the store. The rules are in tests/clients/rules/deletions.txt. The store
 * alone says where a file is, so each step can be repeated after a crash or a restore of the database. A file lies at
 * .quarantine/~/KEY/RANDOM, which only a listing finds. Release 0.6.0 has put files at .quarantine/KEY.
 */
public final class Quarantine {
    /** The payload of the outbox's row that ends a quarantine. */
    public static final JsonNode PURGE = Wire.object().put("leasehold.purge", true);
    static final String FOLDER = ".quarantine/";
    static final String HIDDEN = FOLDER + "~/";
    private static final Pattern COPY = Pattern.compile(
            Pattern.quote(HIDDEN) + "(.+)/[0-9a-f]{32}|" + Pattern.quote(FOLDER) + "(.+)", Pattern.DOTALL);
    private static final SecureRandom RANDOM = new SecureRandom();

    /** The reason may be null. */
    public record Fate(String name, String reason, boolean needsPurge) {}

    private final Store store;
    /** Whether a listing has found the first file that was moved. Null until then. */
    private volatile Boolean canHide;

    public Quarantine(Store store) {
        this.store = store;
    }

    /** Null unless the key is in the quarantine. */
    public static String originalOf(String key) {
        Matcher found = COPY.matcher(key);
        return found.matches() ? Objects.requireNonNullElse(found.group(1), found.group(2)) : null;
    }

    static String token() {
        byte[] bytes = new byte[16];
        RANDOM.nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    /** A copy never replaces a file that has its key now, and still waits for its purge. */
    public Fate keep(String key, String reason, boolean isPurge) throws Exception {
        List<String> copies = copiesOf(key);
        if (copies.isEmpty()) {
            return new Fate("kept", reason, false);
        }
        if (!store.exists(key)) {
            bringBack(key, copies);
            return new Fate("restored", reason, false);
        }
        if (isPurge) {
            delete(copies);
        }
        return new Fate("kept", reason, !isPurge);
    }

    public Fate remove(String key, boolean isPurge) throws Exception {
        boolean isThere = store.exists(key);
        List<String> copies = copiesOf(key);
        if (isPurge) {
            delete(copies);
            return isThere ? new Fate("kept", "it is in the store again", false) : new Fate("deleted", null, false);
        }
        if (isThere) {
            putAway(key, copies);
        }
        return new Fate("quarantined", isThere || !copies.isEmpty() ? null : "the store did not have it", true);
    }

    /** The newest comes first. There are several only after a crash, or if two workers had the key. */
    List<String> copiesOf(String key) throws Exception {
        List<String> copies = new ArrayList<>(hiddenCopies(key));
        if (store.exists(FOLDER + key)) {
            copies.add(FOLDER + key);
        }
        return copies;
    }

    /** It takes the place of an older copy, so that two workers with one key never delete each other's. */
    void putAway(String key, List<String> copies) throws Exception {
        String plain = FOLDER + key;
        String target = copies.stream().filter(one -> !one.equals(plain)).min(Comparator.naturalOrder())
                .orElse(Boolean.FALSE.equals(canHide) ? plain : HIDDEN + key + "/" + token());
        try {
            store.move(key, target);
        } catch (NoSuchFileException missing) { // a store for keys without folders may not create any
            if (canHide != null || !store.exists(key)) {
                throw missing;
            }
            target = key;
        }
        if (canHide == null) {
            canHide = hiddenCopies(key).contains(target) || !store.exists(target);
        }
        if (!canHide && !target.equals(plain)) {
            Link.LOG.warn(Say.QUARANTINE_GUESSABLE.of());
            store.move(target, plain);
        }
        String kept = canHide ? target : plain;
        delete(copies.stream().filter(one -> !one.equals(kept)).toList());
    }

    void bringBack(String key, List<String> copies) throws Exception {
        store.move(copies.get(0), key);
        delete(copies.subList(1, copies.size()));
    }

    void delete(List<String> copies) throws Exception {
        for (String copy : copies) {
            store.delete(copy);
        }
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
