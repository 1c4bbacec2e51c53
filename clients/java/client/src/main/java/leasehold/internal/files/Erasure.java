package leasehold.internal.files;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import leasehold.Finding;
import leasehold.Handler;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * Removes one file at once, with its quarantined copies and its old versions. The outbox's row stays, so that the
 * worker still calls {@code forget}. The worker then replaces the key's fate, so the record also stands under
 * ~erased/KEY.
 */
public final class Erasure {
    /** MySQL's column cannot hold a list of a thousand versions. */
    private static final int REASON_MAX = 2000;

    private final DeleterContext context;
    private final String name;
    /** The file's own key, followed by its targets if the file is a link. */
    private final List<String> keys = new ArrayList<>();
    /** The copies and versions that could not be deleted. */
    private final List<String> remaining = new ArrayList<>();
    private Exception listingError;

    public Erasure(DeleterContext context, String name) {
        this.context = context;
        this.name = name;
        keys.add(context.store.canonicalKey(name));
    }

    /** The record comes before the deletion, because a crash must not lose who asked. */
    public Finding run(String actor, String reason, Handler<String, Exception> after) throws Exception {
        if (actor.isBlank() || reason.isBlank()) {
            throw new IllegalArgumentException(Messages.ERASE_NEEDS_ACTOR.of());
        }
        followLinks();
        if (!isAnywhere() && versions().isEmpty() && !isRepetition()) {
            return finding("failed", Messages.NOTHING_TO_ERASE.of());
        }
        String detail = Messages.ERASED_BY.of(actor, reason);
        recordFate("deleted", detail);
        try {
            deleteFiles();
            deleteVersions();
        } catch (Exception error) {
            detail = Messages.ERASE_FAILED.of(actor, error);
            recordFate("kept", detail);
            return finding("failed", detail);
        }
        if (!remaining.isEmpty()) {
            detail += "; " + Messages.COPIES_REMAIN.of(String.join(", ", remaining));
        }
        if (!remaining.isEmpty() || listingError != null) {
            recordFate("deleted", withCaveat(detail));
        }
        return finish(detail, after);
    }

    /** Calls the application's hook, and tells the operator what is left to do. */
    private Finding finish(String recorded, Handler<String, Exception> after) {
        String detail = recorded;
        Map<String, String> used;
        try {
            for (String key : keys) {
                after.handle(key);
            }
            used = context.findUsed(keys);
        } catch (Exception error) {
            return finding("failed", remaining.isEmpty() ? Messages.ERASE_UNFINISHED.of(error) : detail);
        }
        if (!remaining.isEmpty()) {
            return finding("failed", detail);
        }
        if (!used.isEmpty()) {
            detail =
                    Messages.ERASED_IN_USE.of(Objects.toString(used.get(Collections.min(used.keySet())), "your check"));
        }
        if (keys.size() > 1) {
            detail = Messages.ERASED_TARGETS.of(detail, String.join(", ", keys.subList(1, keys.size())));
        }
        return finding("erased", detail);
    }

    private void followLinks() throws Exception {
        for (int i = 0; i < keys.size(); i++) { // The list grows during the loop.
            List<String> places = new ArrayList<>(context.quarantine.copiesOf(keys.get(i)));
            places.add(keys.get(i));
            for (String place : places) {
                String target = Links.targetOf(context.store, place);
                if (target == null || Links.isFolder(target) || keys.contains(target)) {
                    continue;
                }
                if (Links.isFileOfStore(target)) {
                    keys.add(target);
                } else {
                    remaining.add(target);
                }
            }
        }
    }

    private void deleteFiles() throws Exception {
        for (int round = 0; round < 2; round++) { // A worker may be moving the file in either direction.
            for (int i = keys.size() - 1; i >= 0; i--) { // After a failure, a link must still lead to what is left.
                context.store.delete(keys.get(i));
            }
            context.quarantine.delete(copies());
        }
        if (isAnywhere()) {
            throw new IOException("the store still has it");
        }
    }

    private void deleteVersions() {
        List<Quarantine.Version> versions = versions();
        for (Quarantine.Version version : versions) {
            try {
                context.store.deleteStoredVersion(version.key(), version.id());
            } catch (Exception error) {
                Link.LOG.warn("version {} of {} was not deleted: {}", version.id(), version.key(), error.toString());
            }
        }
        if (!versions.isEmpty()) {
            versions().forEach(version -> remaining.add(version.key() + " (version " + version.id() + ")"));
        }
    }

    private List<String> copies() throws Exception {
        List<String> copies = new ArrayList<>(context.quarantine.copiesOf(name));
        for (String target : keys.subList(1, keys.size())) {
            copies.addAll(0, context.quarantine.copiesOf(target));
        }
        return copies;
    }

    private boolean isAnywhere() throws Exception {
        for (String key : keys) {
            if (context.store.exists(key)) {
                return true;
            }
        }
        return !copies().isEmpty();
    }

    /** A store without versions may refuse the question, so an error here does not fail the erasure. */
    private List<Quarantine.Version> versions() {
        List<Quarantine.Version> versions = new ArrayList<>();
        try {
            for (String key : keys) {
                versions.addAll(context.quarantine.versionsOf(key));
            }
        } catch (Exception error) {
            listingError = error;
        }
        return versions;
    }

    /** An operator can repeat the erasure of a file that is gone, to call the hook again. */
    private boolean isRepetition() throws Exception {
        String recordKey = recordKey(keys.get(0));
        return context.database.query(connection -> context.table.hasFate(connection, context.kind, recordKey));
    }

    private static String recordKey(String key) {
        byte[] own = Wire.utf8("~erased/" + key);
        String cut = new String(own, 0, Math.min(own.length, Wire.NAME_BYTES), StandardCharsets.UTF_8);
        return cut.replaceAll("\ufffd+$", "");
    }

    private void recordFate(String fate, String text) throws Exception {
        List<String> all = keys.stream().flatMap(key -> Stream.of(key, recordKey(key))).toList();
        context.database.inTransaction(connection ->
                context.table.remember(connection, context.kind, all, fate, Wire.reason(text, REASON_MAX)));
    }

    private Finding finding(String outcome, String detail) {
        return new Finding(outcome, name, null, withCaveat(detail));
    }

    private String withCaveat(String detail) {
        return listingError == null ? detail : Messages.VERSIONS_UNCHECKED.of(detail, listingError.getMessage());
    }
}
