package leasehold.internal.files;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import leasehold.Finding;
import leasehold.Handler;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/**
 * Removes one file and its quarantined copies at once. The outbox's row stays, so that the worker still calls
 * {@code forget}. The worker then replaces the key's fate, so the record also stands under ~erased/KEY.
 */
public record Erasure(Site site, String key, String actor, String reason) {
    /** The record comes first, because a crash must not lose who asked. */
    public Finding run(Handler<String, Exception> after) throws Exception {
        if (actor.isBlank() || reason.isBlank()) {
            throw new IllegalArgumentException(Say.ERASE_NEEDS_ACTOR.of());
        }
        if (!isAnywhere() && !wasAskedFor()) {
            return new Finding("failed", key, null, Say.NOTHING_TO_ERASE.of());
        }
        String detail = note("deleted", Say.ERASED_BY.of(actor, reason));
        try {
            for (int round = 0; round < 2; round++) { // a worker may be moving it in either direction
                site.store().delete(key);
                site.quarantine().delete(site.quarantine().copiesOf(key));
            }
            if (isAnywhere()) {
                throw new IOException("the store still has it");
            }
        } catch (Exception error) {
            return new Finding("failed", key, null, note("kept", Say.ERASE_FAILED.of(actor, error)));
        }
        try {
            after.handle(key);
            Map<String, String> used = site.check().findUsed(List.of(key));
            return new Finding("erased", key, null,
                    used.isEmpty() ? detail : Say.ERASED_IN_USE.of(Objects.toString(used.get(key), "your check")));
        } catch (Exception error) {
            return new Finding("failed", key, null, Say.ERASE_UNFINISHED.of(error));
        }
    }

    private boolean isAnywhere() throws Exception {
        return site.store().exists(key) || !site.quarantine().copiesOf(key).isEmpty();
    }

    /** A repetition calls the hook again. */
    private boolean wasAskedFor() throws Exception {
        boolean[] answer = new boolean[1];
        site.database().inTransaction(one -> answer[0] = site.outbox().table().hasFate(one, site.kind(), ownKey()));
        return answer[0];
    }

    private String ownKey() {
        byte[] own = Wire.utf8("~erased/" + key);
        String cut = new String(own, 0, Math.min(own.length, Wire.NAME_BYTES), StandardCharsets.UTF_8);
        return cut.replaceAll("\ufffd+$", "");
    }

    private String note(String fate, String text) throws Exception {
        List<String> keys = List.of(key, ownKey());
        site.database().inTransaction(one -> site.outbox().table().remember(one, site.kind(), keys, fate, text));
        return text;
    }
}
