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
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.Finding;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.text.Say;

/** The files that no row names. No transaction has said that they are unused, so any sign of a use keeps them. */
final class Orphans implements Closeable {
    private static final int FOLDERS_MAX = 1000;

    private interface Strays {
        /** The doubt may be null. */
        void take(String key, long size, String doubt) throws Exception;
    }

    private final DeleterContext context;
    private final Consumer<Finding> out;
    private final Spool unnamed = new Spool();
    private final Spool values = new Spool();
    private final Spool strays = new Spool();
    private final DerivedFiles originals = new DerivedFiles();
    private final Map<String, Long> used = new HashMap<>();

    Orphans(DeleterContext context, Consumer<Finding> out) throws IOException {
        this.context = context;
        this.out = out;
    }

    /** The age is old or new, or `leaving` for a file that is queued or quarantined already. */
    void add(String key, long size, String age) {
        unnamed.add(key, String.valueOf(size), age);
    }

    /** A quarantined file whose purge is lost. */
    void addCopy(String key, long size) {
        strays.add(key, String.valueOf(size), "");
    }

    void addUsed(String key) {
        used.merge(folderOf(key, used.keySet()), 1L, Long::sum);
        originals.add(key);
    }

    /** It may come back, and would then need its thumbnails. */
    void addQueued(String key) {
        originals.add(key);
    }

    /** A checked column's value that is more than a key of the store. An unmatched one leads to no file there. */
    void addValue(String value, String label, boolean isUnmatched) {
        values.add(value, label, String.valueOf(isUnmatched));
    }

    void judge(Aliases aliases) throws Exception {
        List<String[]> page = new ArrayList<>();
        unnamed.read(row -> {
            if (page.add(row) && page.size() == DeleterContext.PAGE) {
                judge(page, aliases);
            }
        });
        if (!page.isEmpty()) {
            judge(page, aliases);
        }
    }

    private void judge(List<String[]> page, Aliases aliases) throws Exception {
        List<String> names = page.stream().map(row -> row[0]).toList();
        Map<String, String> derived = originals.find(names);
        var mentions = new Mentions(names);
        Set<String> withoutDoubt =
                page.stream().map(row -> baseOf(row[0])).collect(Collectors.toCollection(HashSet::new));
        Map<String, String> labels = new HashMap<>();
        values.read(row -> {
            mentions.find(row[0]).forEach(name -> labels.putIfAbsent(name, row[1]));
            if (Boolean.parseBoolean(row[2])) {
                Stream.of(row[0], row[0].split("[?#]", -1)[0]).flatMap(one -> Encodings.readings(one).stream())
                        .forEach(text -> withoutDoubt.remove(baseOf(text)));
            }
        });
        for (String[] row : page) {
            boolean isOld = row[2].equals("old");
            boolean isLeaving = row[2].equals("leaving");
            String label = labels.get(row[0]);
            if (label != null) {
                out.accept(new Finding("mentioned", row[0], Long.valueOf(row[1]),
                        isLeaving ? Say.MENTIONED_BUT_LEAVING.of(label) : Say.MENTIONED_BY.of(label)));
            }
            if (label != null || isLeaving) {
                continue;
            }
            if (derived.containsKey(row[0])) {
                String detail = Say.DERIVED_FROM.of(derived.get(row[0]));
                out.accept(new Finding("derived", row[0], Long.valueOf(row[1]), detail));
                continue;
            }
            out.accept(new Finding("orphan", row[0], Long.valueOf(row[1]),
                    isOld ? "older than the delay" : "newer than the delay"));
            if (isOld && !context.store().canonicalKey(row[0]).equals(row[0])) {
                strays.add(row[0], row[1], "the store opens another file under this name");
            } else if (isOld && aliases.isTarget(row[0])) {
                strays.add(row[0], row[1], "a link leads to it, and must be purged first");
            } else if (isOld) {
                strays.add(row[0], row[1],
                        withoutDoubt.contains(baseOf(row[0])) ? "" : "a row may name it in another spelling");
            }
        }
        page.clear();
    }

    /** Only the files in use tell to which folders the application uploads. */
    void byFolder(String prefix, Set<String> undeclared) throws Exception {
        Map<String, LongSummaryStatistics> folders = new TreeMap<>();
        under(prefix, undeclared, (key, size, doubt) -> {
            if (doubt == null) {
                folders.computeIfAbsent(folderOf(key, folders.keySet()), any -> new LongSummaryStatistics())
                        .accept(size);
            }
        });
        folders.forEach((folder, sizes) -> {
            long inUse = used.getOrDefault(folder, 0L);
            out.accept(new Finding("folder", folder, sizes.getSum(), inUse > 0 && folder.endsWith("/")
                    ? Say.FOLDER_OF_UPLOADS.of(sizes.getCount(), inUse)
                    : Say.FOLDER_OF_OTHERS.of(sizes.getCount(), inUse)));
        });
    }

    void queue(String prefix, Set<String> undeclared, Duration delay, LongPredicate confirm) throws Exception {
        var queued = new LongSummaryStatistics();
        under(prefix, undeclared, (key, size, doubt) -> {
            if (doubt == null) {
                queued.accept(size);
            } else {
                out.accept(new Finding("skipped", key, null, doubt));
            }
        });
        long count = queued.getCount() > 0 && confirm.test(queued.getCount()) ? queued.getCount() : 0;
        if (count > 0) {
            List<String> keys = new ArrayList<>();
            under(prefix, undeclared, (key, size, doubt) -> {
                if (doubt == null && keys.add(key) && keys.size() == OutboxTable.KEYS_PER_CALL) {
                    enqueue(keys, delay);
                }
            });
            enqueue(keys, delay);
        }
        out.accept(new Finding("total", "newly queued", null, String.valueOf(count)));
    }

    @Override
    public void close() throws IOException {
        for (Closeable spool : List.of(unnamed, values, strays, originals)) {
            spool.close();
        }
    }

    private void enqueue(List<String> keys, Duration delay) throws Exception {
        context.database().inTransaction(connection -> context.outbox().enqueueAll(connection, keys, null, delay));
        keys.clear();
    }

    private void under(String prefix, Set<String> undeclared, Strays each) throws Exception {
        strays.read(row -> {
            if (row[0].startsWith(prefix)) {
                each.take(row[0], Long.parseLong(row[1]), undeclared.contains(row[0]) ? "an undeclared column names it"
                        : !row[2].isEmpty() ? row[2]
                        : OutboxTable.isKey(row[0]) ? null : "the outbox cannot hold its key");
            }
        });
    }

    /** The topmost. With a folder for each user, the rest are counted together. */
    private static String folderOf(String key, Set<String> known) {
        String folder = key.contains("/") ? key.substring(0, key.indexOf('/') + 1) : "(top)";
        return known.contains(folder) || known.size() < FOLDERS_MAX ? folder : "(others)";
    }

    private static String baseOf(String key) {
        return Normalizer.normalize(key.substring(key.lastIndexOf('/') + 1), Normalizer.Form.NFC)
                .toLowerCase(Locale.ROOT).replace('+', ' ');
    }
}
