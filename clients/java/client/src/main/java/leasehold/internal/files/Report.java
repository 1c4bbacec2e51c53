package leasehold.internal.files;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.stream.Gatherers;
import leasehold.Finding;
import leasehold.Store;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.files.Inventory.Facts;
import leasehold.internal.files.Orphans.Stage;
import leasehold.internal.text.Messages;

/** Compares the store, the columns and the outbox. The rules are in tests/clients/rules/reports.txt. */
public final class Report {
    private static final int PROGRESS_EVERY = 50_000;
    /** On a file system that folds names, each check reads all rows. */
    private static final int KEYS_PER_CHECK = 20_000;
    private static final int MANY_MISMATCHES = 10;

    private final DeleterContext context;
    private final Spelling spelling;
    private final Duration delay;
    private final Consumer<Finding> out;
    private final Consumer<String> progress;
    /** The files of each type of line. */
    private final Totals totals = new Totals();
    /** The files that only a column of another schema keeps, by that column. */
    private final Totals elsewhere = new Totals();
    private final Map<String, Long> readCounts = new HashMap<>();
    private final List<Finding> unreadableFolders = new ArrayList<>();
    /** The files that an operator has brought back by name. */
    private final Set<String> restored = new HashSet<>();
    private final Map<String, List<String>> successors = new HashMap<>();
    private final Set<String> unlistedSuccessors = new HashSet<>();
    private Aliases aliases;
    private Inventory inventory;
    private Orphans orphans;
    private ColumnSearch search;

    public Report(DeleterContext context, Duration delay, Consumer<Finding> out, Consumer<String> progress) {
        this.context = context;
        this.delay = delay;
        this.out = out;
        this.progress = progress;
        spelling = Spelling.of(context.store);
    }

    /** {@code queue} is the prefix of the orphans to queue, or null. */
    public void run(String queue, LongPredicate confirm) throws Exception {
        try (var openInventory = new Inventory(context.database.query(context.references::hasTexts));
                var openOrphans = new Orphans(context, this::emit);
                var openSearch = new ColumnSearch(context)) {
            inventory = openInventory;
            orphans = openOrphans;
            search = openSearch;
            readSuccessors();
            readStore();
            readDatabase();
            compare();
            orphans.classify(aliases);
            emitRemarks();
            search.run(context.database.query(Catalog::textColumns), out, progress);
            orphans.byFolder(Objects.toString(queue, ""), search.found);
            emitTotals();
            if (queue != null) {
                refuseInDoubt();
                orphans.queue(queue, search.found, delay, confirm);
            }
        }
    }

    /** They are read before the listing, which then spares a call of the store for each replaced file. */
    private void readSuccessors() throws Exception {
        try (Spool queued = new Spool()) {
            context.database.inTransaction(connection -> context.table.keys(connection, context.kind, queued::add));
            queued.readPages(Usage.KEYS_PER_QUESTION, row -> row[0],
                    page -> successors.putAll(context.successors(page)));
        }
        successors.values().forEach(unlistedSuccessors::addAll);
    }

    private void readStore() throws Exception {
        Instant oldUntil = Instant.now().minus(delay);
        context.list("", object -> addObject(object, oldUntil), this::addUnreadable);
        if (!readCounts.containsKey("objects")) {
            throw Messages.STORE_EMPTY.reason().toException();
        }
        progress.accept("read all " + readCounts.get("objects") + " objects");
        aliases = new Aliases(context.store, context.references);
    }

    private void addObject(Store.Listed object, Instant oldUntil) {
        unlistedSuccessors.remove(object.key());
        String original = Quarantine.originalOf(object.key());
        if (original != null) {
            inventory.addCopy(original, object.size());
        } else {
            inventory.addObject(object.key(), object.size(), !object.changed().isAfter(oldUntil));
        }
        countRead("objects");
    }

    private void addUnreadable(String folder, Exception error) {
        unreadableFolders.add(new Finding("unreadable", folder, null, Messages.FOLDER_UNREADABLE.of(error)));
    }

    private void readDatabase() throws Exception {
        context.database.inTransaction(connection -> {
            context.table.keys(connection, context.kind, key -> {
                inventory.addQueued(keyOf(key));
                countRead("queued keys");
            });
            restored.addAll(context.table.restored(connection, context.kind, Restore.NAMED_BY_OPERATOR));
            context.references.uses(connection, this::addUse);
        });
        progress.accept("read all " + readCounts.getOrDefault("rows", 0L) + " rows");
    }

    private void addUse(Column.UseType type, String value, TableColumn column) {
        switch (type) {
            case KEY -> inventory.addRow(keyOf(value), column);
            case POSSIBLE_KEY -> {
                inventory.addPossibleRow(keyOf(value), column);
                orphans.addValue(value, column.label());
            }
            case FOREIGN -> orphans.addUnmatchedValue(value, column.label());
            case TEXT -> inventory.addText(value, column);
        }
        countRead("rows");
    }

    private String keyOf(String name) {
        return spelling.mayChange(name) ? context.store.canonicalKey(name) : name;
    }

    private void countRead(String noun) {
        long count = readCounts.merge(noun, 1L, Long::sum);
        if (count % PROGRESS_EVERY == 0) {
            progress.accept("read " + count + " " + noun);
        }
    }

    private void compare() throws Exception {
        List<Facts> unnamed = new ArrayList<>();
        inventory.forEach(facts -> {
            countRead("keys");
            if (facts.column == null) {
                unnamed.add(facts);
            } else {
                reportUsed(facts, facts.column);
            }
            if (unnamed.size() == KEYS_PER_CHECK) {
                check(unnamed);
                unnamed.clear();
            }
        });
        check(unnamed);
    }

    private void check(List<Facts> unnamed) throws Exception {
        Map<String, String> used = findOtherUses(unnamed.stream().map(facts -> facts.key).toList());
        Map<String, Successors.Need> needs = findNeeds(unnamed.stream()
                .filter(facts -> facts.isLeftOver() && !used.containsKey(facts.key))
                .map(facts -> facts.key)
                .toList());
        for (Facts facts : unnamed) {
            if (used.containsKey(facts.key)) {
                reportUsed(facts, used.get(facts.key));
            } else if (needs.containsKey(facts.key)) {
                protectDerived(facts.key);
                emit(new Finding("orphan", facts.key, facts.size, "is kept: " + needs.get(facts.key).reason()));
            } else {
                reportUnused(facts);
            }
        }
    }

    /** A key that no column names may still be kept by a pattern, an alias, or the application's own check. */
    private Map<String, String> findOtherUses(List<String> keys) throws Exception {
        if (!context.references.areDeclared()) {
            return context.findUsed(keys);
        }
        Map<String, String> used = context.references.namedInCode().apply(keys);
        List<String> aliased = aliases.linkedOrFolded(keys.stream().filter(key -> !used.containsKey(key)).toList());
        used.putAll(context.findUsed(aliased));
        // A column gives no reason if only its lenient collation matches, and then the row opens another file.
        used.values().removeIf(Objects::isNull);
        return used;
    }

    /** A renamed row's file is not queued if another row had it then. That row may have left without a trace. */
    private Map<String, Successors.Need> findNeeds(List<String> keys) throws Exception {
        Map<String, Successors.Need> needs = new HashMap<>();
        for (List<String> page : keys.stream().gather(Gatherers.windowFixed(Usage.KEYS_PER_QUESTION)).toList()) {
            for (Map.Entry<String, List<String>> renamed : context.successors(page).entrySet()) {
                Successors.Need need = new Successors(context, renamed.getKey()).findNeed(renamed.getValue());
                if (need != null) {
                    needs.put(renamed.getKey(), need);
                }
            }
        }
        return needs;
    }

    private void reportUsed(Facts facts, String reason) {
        search.addName(facts.key, true);
        if (facts.size != null) {
            totals.add("used", facts.size);
            orphans.addUsed(facts.key);
            if (facts.column != null && !facts.isOwnColumn) {
                elsewhere.add(facts.column, facts.size);
            }
        } else if (facts.isQueued) {
            protectDerived(facts.key);
        }
        String use = reason == null ? "in use" : "in use by " + reason;
        if (facts.copySize != null) {
            reportCopy(facts, facts.size == null ? use + ": restore it" : null);
        } else if (facts.isQueued) {
            emit(new Finding("queued", facts.key, facts.size, "would be kept: " + use));
        }
        if (facts.hasRow && !facts.isStored()) {
            orphans.addUnmatchedValue(facts.key, facts.column);
        }
        if (facts.hasRow && isMissing(facts)) {
            emit(new Finding("missing", facts.key, null, use));
        }
    }

    private void reportUnused(Facts facts) throws Exception {
        search.addName(facts.key, false);
        if (facts.isQueued || restored.contains(facts.key)) {
            protectDerived(facts.key);
        }
        if (facts.copySize != null) {
            reportCopy(facts, null);
            orphans.addUnused(facts.key, facts.copySize, Stage.LEAVING);
        } else if (facts.isQueued) {
            emit(new Finding("queued", facts.key, facts.size, verdictOnUnused(facts)));
            if (facts.size != null) {
                orphans.addUnused(facts.key, facts.size, Stage.LEAVING);
            }
        } else if (restored.contains(facts.key)) {
            orphans.addUnused(facts.key, facts.size, Stage.RESTORED);
        } else {
            orphans.addUnused(facts.key, facts.size, facts.isOld ? Stage.OLD : Stage.NEW);
        }
    }

    /** The advice may be null. */
    private void reportCopy(Facts facts, String advice) {
        if (!facts.isQueued) {
            orphans.addCopyWithoutPurge(facts.key, facts.copySize);
        }
        String state = facts.isQueued ? "waits for its purge" : "no purge is queued";
        emit(new Finding("quarantined", facts.key, facts.copySize, Objects.toString(advice, state)));
    }

    private void protectDerived(String key) {
        orphans.protectDerived(key);
        Links.targetsOf(context.store, key).forEach(orphans::protectDerived);
    }

    private String verdictOnUnused(Facts facts) throws Exception {
        if (facts.size == null) {
            return Messages.NOTHING_TO_REMOVE.of();
        }
        List<String> suspects = successors.getOrDefault(facts.key, List.of()).stream()
                .filter(name -> unlistedSuccessors.contains(name) || aliases.isLink(name)).toList();
        Successors.Need need = new Successors(context, facts.key).findNeed(suspects);
        if (need != null) {
            return "would be kept: " + need.reason();
        }
        return context.hasQuarantine ? "would be quarantined" : "would be deleted";
    }

    /** Asks the store again, because a file may be newer than the listing, and a listed link may lead nowhere. */
    private boolean isMissing(Facts facts) {
        boolean isListedLink = facts.size != null && aliases.isLink(facts.key);
        if (facts.isStored() && !isListedLink) {
            return false;
        }
        try {
            return !Links.canOpen(context.store, facts.key);
        } catch (Exception refusal) { // A store may refuse to look for a value that is no key.
            return true;
        }
    }

    private void emitRemarks() {
        unreadableFolders.forEach(out);
        aliases.foldersOutside().forEach((link, target) ->
                out.accept(new Finding("unreadable", link, null, Messages.FOLDER_BEHIND_LINK.of(target))));
        for (String column : elsewhere.groups()) {
            String detail = Messages.KEPT_ELSEWHERE.of(elsewhere.count(column));
            out.accept(new Finding("elsewhere", column, elsewhere.size(column), detail));
        }
        long missing = totals.count("missing");
        long unnamed = totals.count("orphan") + totals.count("mentioned");
        long many = Math.min(MANY_MISMATCHES, Math.max(2, totals.count("used")));
        boolean isOnePercentMissing = missing * 100 >= totals.count("used");
        if (missing >= many && unnamed >= many && isOnePercentMissing) {
            out.accept(new Finding("doubt", "keys", null, Messages.KEYS_DIFFER.of(missing, unnamed)));
        }
    }

    private void emitTotals() {
        for (String type : List.of("used", "queued", "quarantined", "orphan", "derived", "mentioned", "missing")) {
            long count = totals.count(type);
            if (count > 0 || !List.of("derived", "mentioned").contains(type)) {
                out.accept(new Finding("total", type, totals.size(type), String.valueOf(count)));
            }
        }
    }

    private void refuseInDoubt() {
        if (!search.partlyRead.isEmpty()) {
            throw Messages.ORPHANS_NAMED.reason(search.partlyRead.get(0)).toException();
        }
        long used = totals.count("used");
        long missing = totals.count("missing");
        if (used == 0 || missing > used) {
            throw Messages.STORE_DIFFERS.reason(used, missing).toException();
        }
    }

    private void emit(Finding finding) {
        totals.add(finding.type(), Objects.requireNonNullElse(finding.size(), 0L));
        out.accept(finding);
    }
}
