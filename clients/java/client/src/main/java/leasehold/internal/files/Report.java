package leasehold.internal.files;

import java.text.Normalizer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import leasehold.Finding;
import leasehold.LeaseException;
import leasehold.internal.jdbc.OutboxTable;

/** Compares the store, the columns and the outbox. Each is read once into temporary files, so memory stays flat. */
public final class Report {
    private static final int PARTS = 128;
    private static final int USED_SAMPLE = 10_000;
    private static final int PROGRESS_EVERY = 50_000;

    /** What is known of a key. A size is null if there is no such object. */
    private static final class Facts {
        Long size;
        Long copySize;
        boolean isOld;
        boolean isQueued;
        String column;

        void add(String fact, String value) {
            switch (fact) {
                case "old", "new" -> {
                    size = Long.valueOf(value);
                    isOld = fact.equals("old");
                }
                case "copy" -> copySize = Long.valueOf(value);
                case "queued" -> isQueued = true;
                default -> column = column == null ? value : column;
            }
        }
    }

    private final Site site;
    private final Duration delay;
    private final Consumer<Finding> out;
    private final Consumer<String> progress;
    private final Map<String, Long> counts = new HashMap<>();
    private final Map<String, Long> bytes = new HashMap<>();
    private final Set<String> usedNames = new HashSet<>();
    private final Set<String> names = new HashSet<>();
    private final Set<String> unlisted = new HashSet<>();
    private final List<Spool> parts = new ArrayList<>();
    private Spool strays;

    public Report(Site site, Duration delay, Consumer<Finding> out, Consumer<String> progress) {
        this.site = site;
        this.delay = delay;
        this.out = out;
        this.progress = progress;
    }

    /** {@code queue} is the prefix of the orphans to queue, or null. */
    public void run(String queue) throws Exception {
        try (Spool spool = new Spool()) {
            strays = spool;
            while (parts.size() < PARTS) {
                parts.add(new Spool());
            }
            read();
            compare();
            names.addAll(usedNames);
            var search = new Search(site, names);
            search.run(out, progress);
            for (String type : List.of("used", "queued", "quarantined", "orphan", "missing")) {
                out.accept(new Finding("total", type, bytes.getOrDefault(type, 0L), String.valueOf(countOf(type))));
            }
            if (queue != null) {
                queue(queue, search.found);
            }
        } finally {
            for (Spool part : parts) {
                part.close();
            }
        }
    }

    private void read() throws Exception {
        Instant old = Instant.now().minus(delay);
        site.list("", one -> {
            boolean isCopy = one.key().startsWith(Quarantine.FOLDER);
            note("objects", one.key().substring(isCopy ? Quarantine.FOLDER.length() : 0),
                    isCopy ? "copy" : one.changed().isAfter(old) ? "new" : "old", String.valueOf(one.size()));
        });
        if (countOf("objects") == 0) {
            throw new LeaseException("the store lists no file, so nothing was queued: check its bucket or folder");
        }
        progress.accept("read all " + countOf("objects") + " objects");
        site.database().inTransaction(connection -> {
            site.outbox().table().keys(connection, site.kind(), key -> note("queued keys", key, "queued", ""));
            for (Column column : site.columns()) {
                column.stored(connection, (key, label) -> note("rows", key, "row", label));
            }
        });
        progress.accept("read all " + countOf("rows") + " rows");
    }

    private void note(String source, String key, String fact, String value) {
        parts.get(Math.floorMod(key.hashCode() * 0x9E3779B9 >>> 16, PARTS)).add(key, fact, value);
        tick(source);
    }

    private void tick(String source) {
        if (count(source, null) % PROGRESS_EVERY == 0) {
            progress.accept("read " + countOf(source) + " " + source);
        }
    }

    /** A key that no row holds may still be in use, so it gets the worker's check. */
    private void compare() throws Exception {
        Map<String, Facts> doubtful = new HashMap<>();
        for (Spool part : parts) {
            Map<String, Facts> all = new HashMap<>();
            part.read(row -> all.computeIfAbsent(row[0], any -> new Facts()).add(row[1], row[2]));
            for (Map.Entry<String, Facts> one : all.entrySet()) {
                tick("keys");
                if (one.getValue().column != null) {
                    judge(one.getKey(), one.getValue(), true, one.getValue().column);
                } else if (doubtful.put(one.getKey(), one.getValue()) == null && doubtful.size() == Site.PAGE) {
                    check(doubtful);
                }
            }
        }
        check(doubtful);
    }

    private void check(Map<String, Facts> doubtful) throws Exception {
        Map<String, String> used = site.check().findUsed(List.copyOf(doubtful.keySet()));
        doubtful.forEach((key, facts) -> judge(key, facts, used.containsKey(key), used.get(key)));
        doubtful.clear();
    }

    private void judge(String key, Facts facts, boolean isUsed, String reason) {
        if (isUsed ? usedNames.size() < USED_SAMPLE : names.size() < Site.PAGE) {
            (isUsed ? usedNames : names).add(key);
        }
        if (isUsed && facts.size != null) {
            count("used", facts.size);
        }
        if (!facts.isQueued && (facts.copySize != null || facts.isOld && !isUsed)) {
            strays.add(key);
        }
        String use = reason == null ? "in use" : "in use by " + reason;
        if (facts.copySize != null) {
            String wait = facts.isQueued ? "waits for its purge" : "no purge is queued";
            tell("quarantined", key, facts.copySize, isUsed && facts.size == null ? use + ": restore it" : wait);
        } else if (facts.isQueued) {
            String end = site.hasQuarantine() ? "quarantined" : "deleted";
            tell("queued", key, facts.size, isUsed ? "would be kept: " + use : "would be " + end);
        } else if (!isUsed) {
            tell("orphan", key, facts.size, facts.isOld ? "older than the delay" : "newer than the delay");
        }
        if (facts.column != null && facts.size == null && facts.copySize == null) {
            if (unlisted.size() < Site.PAGE) {
                unlisted.add(baseOf(key));
            }
            if (isMissing(key)) {
                tell("missing", key, null, use);
            }
        }
    }

    /** It may have been uploaded since the listing. A store may refuse to look for a value that is no key. */
    private boolean isMissing(String key) {
        try {
            return !site.store().exists(key);
        } catch (Exception refusal) {
            return true;
        }
    }

    private void queue(String prefix, Set<String> mentioned) throws Exception {
        if (countOf("used") == 0 || countOf("missing") > countOf("used") || unlisted.size() == Site.PAGE) {
            throw new LeaseException("nothing was queued, because the store has " + countOf("used") + " of the files "
                    + "in use and lacks " + countOf("missing") + ": check that the store and the database belong "
                    + "together, and that the columns hold keys and not URLs");
        }
        List<String> keys = new ArrayList<>();
        strays.read(row -> {
            String key = row[0];
            String doubt = mentioned.contains(key) ? "an undeclared column names it"
                    : unlisted.contains(baseOf(key)) ? "a row may name it in another spelling"
                    : OutboxTable.isKey(key) ? null : "the outbox cannot hold its key";
            if (key.startsWith(prefix) && doubt != null) {
                tell("skipped", key, null, doubt);
            } else if (key.startsWith(prefix) && keys.add(key) && keys.size() == OutboxTable.KEYS_PER_CALL) {
                enqueue(keys);
            }
        });
        enqueue(keys);
        out.accept(new Finding("total", "newly queued", null, String.valueOf(countOf("newly queued"))));
    }

    private void enqueue(List<String> keys) throws Exception {
        site.database().inTransaction(connection -> site.outbox().enqueueAll(connection, keys, null, delay));
        counts.merge("newly queued", (long) keys.size(), Long::sum);
        keys.clear();
    }

    private void tell(String type, String key, Long size, String detail) {
        count(type, size);
        out.accept(new Finding(type, key, size, detail));
    }

    private long count(String type, Long size) {
        bytes.merge(type, size == null ? 0 : size, Long::sum);
        return counts.merge(type, 1L, Long::sum);
    }

    private long countOf(String type) {
        return counts.getOrDefault(type, 0L);
    }

    private static String baseOf(String key) {
        return Normalizer.normalize(key.substring(key.lastIndexOf('/') + 1), Normalizer.Form.NFC)
                .toLowerCase(Locale.ROOT);
    }
}
