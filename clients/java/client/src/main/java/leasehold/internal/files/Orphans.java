package leasehold.internal.files;

import java.io.Closeable;
import java.io.IOException;
import java.text.Normalizer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import leasehold.Finding;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.text.Messages;

/** The files that no row names. No transaction has said that they are unused, so any sign of a use keeps them. */
final class Orphans implements Closeable {
    private static final int FOLDERS_MAX = 1000;

    /** An unused file is newer or older than the delay, was restored by an operator, or is queued or quarantined. */
    enum Stage { NEW, OLD, RESTORED, LEAVING }

    private record Unused(String key, long size, Stage stage) {
        static Unused of(String[] row) {
            return new Unused(row[0], Long.parseLong(row[1]), Stage.valueOf(row[2]));
        }

        Finding line(String type, String detail) {
            return new Finding(type, key, size, detail);
        }
    }

    private record Value(String text, String column, boolean isUnmatched) {
        static Value of(String[] row) {
            return new Value(row[0], row[1], Boolean.parseBoolean(row[2]));
        }
    }

    /** A file that is queued if its doubt is empty. */
    private record Candidate(String key, long size, String doubt, boolean isQuarantined) {}

    private final DeleterContext context;
    private final Consumer<Finding> out;
    private final Spool unused = new Spool();
    private final Spool values = new Spool();
    private final Spool candidates = new Spool();
    private final DerivedFiles derived = new DerivedFiles();
    private final Map<String, Long> usedByFolder = new HashMap<>();

    Orphans(DeleterContext context, Consumer<Finding> out) throws IOException {
        this.context = context;
        this.out = out;
    }

    void addUnused(String key, long size, Stage stage) {
        unused.add(key, String.valueOf(size), stage.name());
    }

    void addCopyWithoutPurge(String key, long size) {
        candidates.add(key, String.valueOf(size), "", "true");
    }

    void addUsed(String key) {
        usedByFolder.merge(folderOf(key, usedByFolder.keySet()), 1L, Long::sum);
        derived.addOriginal(key);
    }

    /** Keeps the thumbnails of a file that is unused, but may be used again. */
    void protectDerived(String key) {
        derived.addOriginal(key);
    }

    /** Adds a checked column's value that may hide a name. */
    void addValue(String value, String column) {
        values.add(value, column, "false");
    }

    /** Adds a checked column's value that leads to no file in the store. */
    void addUnmatchedValue(String value, String column) {
        values.add(value, column, "true");
    }

    /** Lists each unused file as mentioned, derived or an orphan. Call it after everything has been added. */
    void classify(Aliases aliases) throws Exception {
        unused.readPages(DeleterContext.KEYS_IN_MEMORY, Unused::of, page -> classifyPage(page, aliases));
    }

    private void classifyPage(List<Unused> page, Aliases aliases) throws Exception {
        List<String> names = page.stream().map(Unused::key).toList();
        Map<String, String> mentionedBy = findMentions(names);
        Set<String> unmatchedBases = findUnmatchedBases(names);
        Map<String, String> originals = derived.originalsOf(names);
        for (Unused file : page) {
            String column = mentionedBy.get(file.key);
            boolean isLeaving = file.stage == Stage.LEAVING;
            if (column != null) {
                String detail =
                        isLeaving ? Messages.MENTIONED_BUT_LEAVING.of(column) : Messages.MENTIONED_BY.of(column);
                out.accept(file.line("mentioned", detail));
            } else if (isLeaving) {
                continue;
            } else if (file.stage == Stage.RESTORED) {
                out.accept(file.line("orphan", Messages.RESTORED_BY_OPERATOR.of()));
            } else if (file.key.equals(originals.get(file.key))) {
                // Among the unused files, only a link's target is an original.
                out.accept(file.line("derived", Messages.TARGET_OF_LINK.of()));
            } else if (originals.containsKey(file.key)) {
                out.accept(file.line("derived", Messages.DERIVED_FROM.of(originals.get(file.key))));
            } else if (file.stage == Stage.NEW) {
                out.accept(file.line("orphan", "newer than the delay"));
            } else {
                out.accept(file.line("orphan", "older than the delay"));
                String doubt = doubtAbout(file.key, aliases, unmatchedBases);
                candidates.add(file.key, String.valueOf(file.size), doubt, "false");
            }
        }
    }

    private String doubtAbout(String key, Aliases aliases, Set<String> unmatchedBases) {
        if (!context.store.canonicalKey(key).equals(key)) {
            return "the store opens another file under this name";
        }
        if (aliases.isTarget(key)) {
            return "a link leads to it, and must be purged first";
        }
        if (unmatchedBases.contains(baseOf(key))) {
            return "a row may name it in another spelling";
        }
        return "";
    }

    /** Maps each name that a value mentions to that value's column. */
    private Map<String, String> findMentions(List<String> names) throws Exception {
        var mentions = new Mentions(names);
        Map<String, String> columns = new HashMap<>();
        values.read(row -> {
            Value value = Value.of(row);
            mentions.find(value.text).forEach(name -> columns.putIfAbsent(name, value.column));
        });
        return columns;
    }

    /** Returns the base names of these files with which an unmatched value ends. */
    private Set<String> findUnmatchedBases(List<String> names) throws Exception {
        Set<String> bases = names.stream().map(Orphans::baseOf).collect(Collectors.toSet());
        Set<String> found = new HashSet<>();
        values.read(row -> {
            Value value = Value.of(row);
            if (value.isUnmatched) {
                String withoutQuery = value.text.split("[?#]", -1)[0];
                List<String> readings = new ArrayList<>(Encodings.readings(value.text));
                readings.addAll(Encodings.readings(withoutQuery));
                readings.stream().map(Orphans::baseOf).filter(bases::contains).forEach(found::add);
            }
        });
        return found;
    }

    /** Only the files in use tell to which folders the application uploads. */
    void byFolder(String prefix, Set<String> undeclared) throws Exception {
        var folders = new Totals();
        candidatesUnder(prefix, undeclared, candidate -> {
            if (candidate.doubt.isEmpty()) {
                folders.add(folderOf(candidate.key, folders.groups()), candidate.size);
            }
        });
        for (String folder : folders.groups()) {
            long count = folders.count(folder);
            long used = usedByFolder.getOrDefault(folder, 0L);
            boolean hasUploads = used > 0 && folder.endsWith("/");
            String detail =
                    hasUploads ? Messages.FOLDER_OF_UPLOADS.of(count, used) : Messages.FOLDER_OF_OTHERS.of(count, used);
            out.accept(new Finding("folder", folder, folders.size(folder), detail));
        }
    }

    void queue(String prefix, Set<String> undeclared, Duration delay, LongPredicate confirm) throws Exception {
        try (Spool keys = new Spool()) {
            candidatesUnder(prefix, undeclared, candidate -> {
                String doubt = candidate.doubt;
                if (doubt.isEmpty() && !candidate.isQuarantined) {
                    doubt = doubtAboutFolder(candidate.key, prefix);
                }
                if (doubt.isEmpty()) {
                    keys.add(candidate.key);
                } else {
                    out.accept(new Finding("skipped", candidate.key, null, doubt));
                }
            });
            long queued = 0;
            if (keys.size() > 0 && confirm.test(keys.size())) {
                keys.readPages(OutboxTable.KEYS_PER_CALL, row -> row[0], page -> enqueue(page, delay));
                queued = keys.size();
            }
            out.accept(new Finding("total", "newly queued", null, String.valueOf(queued)));
        }
    }

    @Override
    public void close() throws IOException {
        for (Closeable spool : List.of(unused, values, candidates, derived)) {
            spool.close();
        }
    }

    private void enqueue(List<String> keys, Duration delay) throws Exception {
        OutboxDatabase database = context.database;
        database.inTransaction(connection -> database.outbox().enqueueAll(connection, keys, null, delay));
    }

    /** The undeclared names are those that were found in columns which the worker does not check. */
    private void candidatesUnder(String prefix, Set<String> undeclared, Consumer<Candidate> each) throws Exception {
        candidates.read(row -> {
            String key = row[0];
            long size = Long.parseLong(row[1]);
            String doubt = row[2];
            if (!key.startsWith(prefix)) {
                return;
            }
            if (undeclared.contains(key)) {
                doubt = "an undeclared column names it";
            } else if (doubt.isEmpty() && !OutboxTable.isKey(key)) {
                doubt = "the outbox cannot hold its key";
            }
            each.accept(new Candidate(key, size, doubt, Boolean.parseBoolean(row[3])));
        });
    }

    /** A folder in which no file is in use may hold backups or thumbnails, so the prefix must name it. */
    private String doubtAboutFolder(String key, String prefix) {
        String folder = folderOf(key, usedByFolder.keySet());
        if (usedByFolder.containsKey(folder)) {
            return "";
        }
        if (!key.contains("/")) {
            return prefix.isEmpty() ? Messages.FOLDER_UNUSED.of(key) : "";
        }
        String top = key.substring(0, key.indexOf('/') + 1);
        return prefix.startsWith(top) ? "" : Messages.FOLDER_UNUSED.of(top);
    }

    /** Returns the topmost folder. Folders beyond the limit are counted together. */
    private static String folderOf(String key, Set<String> known) {
        String folder = key.contains("/") ? key.substring(0, key.indexOf('/') + 1) : "(top)";
        return known.contains(folder) || known.size() < FOLDERS_MAX ? folder : "(others)";
    }

    private static String baseOf(String key) {
        return Normalizer.normalize(key.substring(key.lastIndexOf('/') + 1), Normalizer.Form.NFC)
                .toLowerCase(Locale.ROOT).replace('+', ' ');
    }
}
