package leasehold.internal.files;

import com.fasterxml.jackson.databind.JsonNode;
import java.text.Normalizer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** Keeps a file for a row that has got another name. The rules are in tests/clients/rules/successors.txt. */
public record Successors(DeleterContext context, String key) {
    /** The payload of the outbox's row for a file in doubt. {@code leasectl stuck} lists such rows. */
    public static final JsonNode RECHECK = Wire.object().put("leasehold.recheck", true);
    public static final Duration RECHECK_DELAY = Duration.ofDays(1);

    /**
     * Why a file must stay although no row has its key.
     *
     * @param doubtfulSuccessor the name that a person must look into, or null if the row's name simply opens the file
     */
    public record Need(String reason, String doubtfulSuccessor) {}

    /**
     * Returns null if the file may go. It follows each successor that is neither stored nor used, because its row may
     * have been renamed again.
     */
    public Need findNeed(List<String> successors) throws Exception {
        Set<String> seen = new HashSet<>(successors);
        seen.add(key);
        Deque<String> pending = new ArrayDeque<>(successors);
        while (!pending.isEmpty()) {
            String successor = pending.pop();
            if (isStored(successor)) {
                Need need = needOfStored(successor);
                if (need != null) {
                    return need;
                }
            } else if (!context.findUsed(List.of(successor)).isEmpty()) {
                return hasFile(key) ? new Need(Messages.SUCCESSOR_MISSING.of(successor), successor) : null;
            } else {
                List<String> later = context.successors(List.of(successor)).getOrDefault(successor, List.of());
                later.stream().filter(seen::add).forEach(pending::push);
            }
        }
        return null;
    }

    /** A stored successor matters only if it is, or may be, another name for the same file. */
    private Need needOfStored(String successor) throws Exception {
        String file = context.store.canonicalKey(successor);
        boolean isAlias = key.equals(file) || Links.targetsOf(context.store, file).contains(key);
        if (!isAlias && !mayBeOneFile(successor)) {
            return null;
        }
        Map<String, String> used = context.findUsed(List.of(successor));
        if (used.isEmpty()) {
            return null;
        }
        if (isAlias) {
            String column = Objects.toString(used.get(successor), "your check");
            return new Need(Messages.NAMED_OTHERWISE.of(column, successor), null);
        }
        return new Need(Messages.SUCCESSOR_ALIKE.of(successor), successor);
    }

    /** Tells whether the content that the name leads to is in its place or in the quarantine. */
    private boolean hasFile(String name) throws Exception {
        String content = Links.contentOf(context.store, name);
        if (context.store.exists(content)) {
            return true;
        }
        return context.hasQuarantine && !context.quarantine.copiesOf(content).isEmpty();
    }

    private boolean isStored(String successor) throws Exception {
        try {
            return hasFile(successor);
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception refusal) {
            return mayOnlyDelete();
        }
    }

    /** Tells such a worker, which cannot have a quarantine, from a store that refuses only the successor's name. */
    private boolean mayOnlyDelete() throws Exception {
        try {
            Links.canOpen(context.store, key);
            return false;
        } catch (Exception error) {
            if (context.hasQuarantine || error instanceof InterruptedException) {
                throw error;
            }
            return true;
        }
    }

    /** A store may ignore case or tidy names without telling how. */
    private boolean mayBeOneFile(String successor) throws Exception {
        if (!tidied(key).equals(tidied(successor))) {
            return false;
        }
        if (context.store instanceof FolderStore folder) {
            return folder.isOneFile(key, successor);
        }
        return context.store.exists(key);
    }

    private static List<String> tidied(String name) {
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
