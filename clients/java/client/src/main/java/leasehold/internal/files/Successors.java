package leasehold.internal.files;

import java.text.Normalizer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import leasehold.internal.text.Say;

/**
 * Keeps a replaced file while its row's new name opens nothing. The rules are in tests/clients/rules/successors.txt.
 */
public record Successors(DeleterContext context, String key) {
    public static final Duration RECHECK = Duration.ofDays(7);
    /** It ends a circle. */
    private static final int RENAMES_MAX = 100;

    /** Why the unused file must stay, or null. The row may have been renamed again since. */
    public String doubt(String first) throws Exception {
        String successor = first;
        for (int round = 0; round < RENAMES_MAX && successor != null; round++) {
            if (isStored(successor)) {
                return mayBeOneFile(successor) && isUsed(successor) ? Say.SUCCESSOR_ALIKE.of(successor) : null;
            }
            if (isUsed(successor)) {
                return Say.SUCCESSOR_MISSING.of(successor);
            }
            successor = context.successors(successor).get(successor);
        }
        return null;
    }

    private boolean isUsed(String successor) throws Exception {
        return !context.findUsed(List.of(successor)).isEmpty();
    }

    private boolean isStored(String successor) throws Exception {
        try {
            return Links.canOpen(context.store, successor)
                    || context.hasQuarantine && !context.quarantine.copiesOf(successor).isEmpty();
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception refusal) {
            return !givesAnswers();
        }
    }

    /** Tells a name that the store refuses from a worker that may only delete, which cannot have a quarantine. */
    private boolean givesAnswers() throws Exception {
        try {
            Links.canOpen(context.store, key);
            return true;
        } catch (Exception error) {
            if (context.hasQuarantine || error instanceof InterruptedException) {
                throw error;
            }
            return false;
        }
    }

    /** A file system may ignore case, and a store may tidy names without telling how. */
    private boolean mayBeOneFile(String successor) throws Exception {
        if (!folded(key).equals(folded(successor))) {
            return false;
        }
        return context.store instanceof FolderStore folder ? folder.isOneFile(key, successor) : context.store.exists(key);
    }

    private static List<String> folded(String name) {
        Deque<String> parts = new ArrayDeque<>();
        for (String part : Normalizer.normalize(name, Normalizer.Form.NFC).toLowerCase(Locale.ROOT).split("[/\\\\]")) {
            if (part.equals("..")) {
                parts.pollLast();
            } else if (!part.isEmpty() && !part.equals(".")) {
                parts.add(part);
            }
        }
        return List.copyOf(parts);
    }
}
