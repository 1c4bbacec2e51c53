package leasehold.internal.files;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import leasehold.Finding;
import leasehold.LeaseException;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.text.Say;

/** Compares the store, the columns and the outbox. Each is read once into temporary files, so memory stays flat. */
public final class Report {
    private static final int PARTS = 128;
    private static final int USED_SAMPLE = 10_000;
    private static final int PROGRESS_EVERY = 50_000;
    private static final int KEYS_PER_CHECK = 1000;
    private static final int MANY = 10;

    /** What is known of a key. A size is null if there is no such object. */
    private static final class Facts {
        Long size;
        Long copySize;
        boolean isOld;
        boolean isQueued;
        boolean hasRow;
        /** The first of the application's own that names it, or else the first. */
        String column;
        boolean isOwn;

        void add(String[] row) {
            switch (row[1]) {
                case "old", "new" -> {
                    size = Long.valueOf(row[2]);
                    isOld = row[1].equals("old");
                }
                case "copy" -> copySize = Long.valueOf(row[2]);
                case "queued" -> isQueued = true;
                default -> {
                    hasRow |= row[1].equals("row");
                    addUse(row[2], Boolean.parseBoolean(row[3]));
                }
            }
        }

        void addUse(String label, boolean isOwnPlace) {
            if (column == null || isOwnPlace && !isOwn) {
                column = label;
                isOwn = isOwnPlace;
            }
        }
    }

    private final DeleterContext context;
    private final Duration delay;
    private final Consumer<Finding> out;
    private final Consumer<String> progress;
    private final Map<String, Long> counts = new HashMap<>();
    private final Map<String, Long> bytes = new HashMap<>();
    private final Set<String> usedNames = new HashSet<>();
    private final Set<String> names = new HashSet<>();
    private final List<Spool> parts = new ArrayList<>();
    private final Map<String, String> unchecked = new TreeMap<>();
    private final Map<String, LongSummaryStatistics> elsewhere = new TreeMap<>();
    private final List<Finding> unreadable = new ArrayList<>();
    private final Map<String, String> successors = new HashMap<>();
    private final Set<String> unlistedSuccessors = new HashSet<>();
    private final Spelling spelling;
    private Aliases aliases;
    private NameFilter sieve;
    private Orphans orphans;

    public Report(DeleterContext context, Duration delay, Consumer<Finding> out, Consumer<String> progress) {
        this.context = context;
        this.delay = delay;
        this.out = out;
        this.progress = progress;
        spelling = Spelling.of(context.store());
    }

    /** {@code queue} is the prefix of the orphans to queue, or null. */
    public void run(String queue, LongPredicate confirm) throws Exception {
        try (var unnamed = new Orphans(context, this::tell)) {
            orphans = unnamed;
            while (parts.size() < PARTS) {
                parts.add(new Spool());
            }
            read();
            compare();
            orphans.judge(aliases);
            remark();
            var search = new ColumnSearch(context, usedNames, names);
            search.run(out, progress);
            orphans.byFolder(Objects.toString(queue, ""), search.found);
            for (String type : List.of("used", "queued", "quarantined", "orphan", "derived", "mentioned", "missing")) {
                if (countOf(type) > 0 || !List.of("derived", "mentioned").contains(type)) {
                    out.accept(new Finding("total", type, bytes.getOrDefault(type, 0L), "" + countOf(type)));
                }
            }
            if (queue != null) {
                refuseInDoubt(search);
                orphans.queue(queue, search.found, delay, confirm);
            }
        } finally {
            for (Spool part : parts) {
                part.close();
            }
        }
    }

    private void remark() {
        unreadable.forEach(out);
        unchecked.forEach((label, obstacle) -> out.accept(new Finding("unchecked", label, null, obstacle)));
        elsewhere.forEach((label, sizes) -> out.accept(new Finding("elsewhere", label, sizes.getSum(),
                Say.KEPT_ELSEWHERE.of(sizes.getCount()))));
        long missing = countOf("missing");
        long unnamed = countOf("orphan") + countOf("mentioned");
        if (Math.min(missing, unnamed) >= Math.min(MANY, Math.max(2, countOf("used")))
                && missing * 100 >= countOf("used")) {
            out.accept(new Finding("doubt", "keys", null, Say.KEYS_DIFFER.of(missing, unnamed)));
        }
    }

    /** The columns come last, when the sieve has every name. */
    private void read() throws Exception {
        context.database().inTransaction(connection -> {
            for (Column column : context.declared().columns()) {
                if (sieve == null && column.places(connection).stream().anyMatch(column::isText)) {
                    sieve = new NameFilter();
                }
            }
        });
        successors.putAll(context.successors(null));
        unlistedSuccessors.addAll(successors.values());
        Instant old = Instant.now().minus(delay);
        context.list("", one -> {
            unlistedSuccessors.remove(one.key());
            String original = Quarantine.originalOf(one.key());
            note("objects", Objects.toString(original, one.key()),
                    original != null ? "copy" : one.changed().isAfter(old) ? "new" : "old", String.valueOf(one.size()));
        }, (folder, error) -> unreadable.add(new Finding("unreadable", folder, null, Say.FOLDER_UNREADABLE.of(error))));
        if (countOf("objects") == 0) {
            throw new LeaseException(Say.STORE_EMPTY.of());
        }
        progress.accept("read all " + countOf("objects") + " objects");
        aliases = new Aliases(context.store());
        context.database().inTransaction(connection -> {
            context.outbox().table().keys(connection, context.kind(), key -> note("queued keys", keyOf(key), "queued", ""));
            for (Column column : context.declared().columns()) {
                column.uses(connection, context.declared().scope(), this::noteUse);
            }
        });
        progress.accept("read all " + countOf("rows") + " rows");
    }

    private void note(String source, String key, String fact, String value) {
        String stem = stemOf(key);
        if (sieve != null) {
            sieve.add(stem);
        }
        partOf(stem).add(key, fact, value);
        tick(source);
    }

    private void noteUse(Column.Sort sort, String value, TableColumn place) {
        String isOwn = String.valueOf(place.isOwn());
        switch (sort) {
            case UNCHECKED -> unchecked.put(place.label(), value);
            case TEXT -> sieve.find(value).forEach(stem -> partOf(stem).add(stem, "mention", place.label(), isOwn));
            case FOREIGN -> orphans.addValue(value, place.label(), true);
            default -> {
                String key = keyOf(value);
                partOf(stemOf(key)).add(key, sort == Column.Sort.KEY ? "row" : "use", place.label(), isOwn);
            }
        }
        if (sort == Column.Sort.POSSIBLE_KEY) {
            orphans.addValue(value, place.label(), false);
        }
        tick("rows");
    }

    private String keyOf(String name) {
        return spelling.mayChange(name) ? context.store().canonicalKey(name) : name;
    }

    /** A key's facts go to the same part as the mentions of its name. */
    private String stemOf(String key) {
        return sieve == null ? key : Mentions.stemOf(key);
    }

    private Spool partOf(String stem) {
        return parts.get(Math.floorMod(stem.hashCode() * 0x9E3779B9 >>> 16, PARTS));
    }

    private void tick(String source) {
        if (count(source, null) % PROGRESS_EVERY == 0) {
            progress.accept("read " + countOf(source) + " " + source);
        }
    }

    /** A key that no column names may still be kept by a pattern, or by the application's own check. */
    private void compare() throws Exception {
        Map<String, Facts> doubtful = new HashMap<>();
        for (Spool part : parts) {
            for (Map.Entry<String, Facts> one : factsIn(part).entrySet()) {
                Facts facts = one.getValue();
                tick("keys");
                if (facts.column != null) {
                    if (!facts.isOwn && facts.size != null) {
                        elsewhere.computeIfAbsent(facts.column, any -> new LongSummaryStatistics()).accept(facts.size);
                    }
                    judge(one.getKey(), facts, true, facts.column);
                } else if (doubtful.put(one.getKey(), facts) == null && doubtful.size() == KEYS_PER_CHECK) {
                    check(doubtful);
                }
            }
        }
        check(doubtful);
    }

    private Map<String, Facts> factsIn(Spool part) throws Exception {
        Map<String, Facts> all = new HashMap<>();
        Map<String, Facts> mentions = new HashMap<>();
        part.read(row -> (row[1].equals("mention") ? mentions : all).computeIfAbsent(row[0], any -> new Facts())
                .add(row));
        all.values().removeIf(one -> one.size == null && one.copySize == null && !one.isQueued && !one.hasRow);
        all.forEach((key, facts) -> {
            Facts mention = mentions.get(stemOf(key));
            if (mention != null) {
                facts.addUse(mention.column, mention.isOwn);
            }
        });
        return all;
    }

    private void check(Map<String, Facts> doubtful) throws Exception {
        Map<String, String> used = context.declared().rest().findUsed(List.copyOf(doubtful.keySet()));
        var linked = doubtful.keySet().stream().filter(key -> !used.containsKey(key) && aliases.isLinked(key)).toList();
        context.check().findUsed(linked).forEach((key, reason) -> {
            if (reason != null) { // otherwise only a lenient collation matches, and the row opens another file
                used.put(key, reason);
            }
        });
        for (String key : doubtful.keySet()) {
            judge(key, doubtful.get(key), used.containsKey(key), used.get(key));
        }
        doubtful.clear();
    }

    private void judge(String key, Facts facts, boolean isUsed, String reason) throws Exception {
        if (isUsed ? usedNames.size() < USED_SAMPLE : names.size() < DeleterContext.PAGE) {
            (isUsed ? usedNames : names).add(key);
        }
        if (isUsed && facts.size != null) {
            count("used", facts.size);
            orphans.addUsed(key);
        } else if (facts.isQueued) {
            orphans.addQueued(key);
            Links.targetsOf(context.store(), key).forEach(orphans::addQueued);
        }
        if (!facts.isQueued && facts.copySize != null) {
            orphans.addCopy(key, facts.copySize);
        }
        String use = reason == null ? "in use" : "in use by " + reason;
        if (facts.copySize != null) {
            String wait = facts.isQueued ? "waits for its purge" : "no purge is queued";
            tell("quarantined", key, facts.copySize, isUsed && facts.size == null ? use + ": restore it" : wait);
        } else if (facts.isQueued) {
            tell("queued", key, facts.size, isUsed ? "would be kept: " + use : verdictOnUnused(key));
        }
        if (!isUsed && (facts.size != null || facts.copySize != null)) {
            orphans.add(key, Objects.requireNonNullElse(facts.copySize, facts.size),
                    facts.copySize != null || facts.isQueued ? "leaving" : facts.isOld ? "old" : "new");
        }
        if (facts.hasRow && facts.size == null && facts.copySize == null) {
            orphans.addValue(key, facts.column, true);
            if (isMissing(key)) {
                tell("missing", key, null, use);
            }
        } else if (facts.hasRow && facts.size != null && aliases.isLink(key) && isMissing(key)) {
            tell("missing", key, null, use);
        }
    }

    private String verdictOnUnused(String key) throws Exception {
        String successor = successors.get(key);
        boolean isSuspect = unlistedSuccessors.contains(successor) || aliases.isLink(successor);
        String doubt = isSuspect ? new Successors(context, key).doubt(successor) : null;
        if (doubt != null) {
            return "would be kept: " + doubt;
        }
        return context.hasQuarantine() ? "would be quarantined" : "would be deleted";
    }

    /** It may have been uploaded since the listing. A store may refuse to look for a value that is no key. */
    private boolean isMissing(String key) {
        try {
            return !Links.canOpen(context.store(), key);
        } catch (Exception refusal) {
            return true;
        }
    }

    private void refuseInDoubt(ColumnSearch search) {
        unchecked.forEach((label, obstacle) -> {
            throw new LeaseException(Say.ORPHANS_IN_DOUBT.of(label, obstacle));
        });
        search.namingUnused.forEach((label, isRead) -> {
            if (!isRead || names.size() == DeleterContext.PAGE) {
                throw new LeaseException(Say.ORPHANS_NAMED.of(label));
            }
        });
        if (countOf("used") == 0 || countOf("missing") > countOf("used")) {
            throw new LeaseException(Say.STORE_DIFFERS.of(countOf("used"), countOf("missing")));
        }
    }

    private void tell(String type, String key, Long size, String detail) {
        tell(new Finding(type, key, size, detail));
    }

    private void tell(Finding finding) {
        count(finding.type(), finding.size());
        out.accept(finding);
    }

    private long count(String type, Long size) {
        bytes.merge(type, size == null ? 0 : size, Long::sum);
        return counts.merge(type, 1L, Long::sum);
    }

    private long countOf(String type) {
        return counts.getOrDefault(type, 0L);
    }
}
