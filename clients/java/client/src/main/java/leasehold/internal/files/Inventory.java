package leasehold.internal.files;

import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import leasehold.Handler;
import leasehold.internal.files.Catalog.TableColumn;

/**
 * Joins what the store, the outbox and the columns say about each key. The facts are spread over temporary files by
 * their key's hash, and only one of those files is in memory at a time. Add the texts last, because only the names that
 * are known by then are found in them.
 */
final class Inventory implements Closeable {
    private static final int PARTITIONS = 128;

    private enum Fact { OBJECT, COPY, QUEUED, ROW, POSSIBLE_ROW, MENTION }

    /** What is known about one key. */
    static final class Facts {
        final String key;
        /** The size of its file, or null if the store has no such file. */
        Long size;
        /** The size of its quarantined copy, or null if it has none. */
        Long copySize;
        boolean isOld;
        boolean isQueued;
        /** Whether a row has the key as its value, so that the store should have the file. */
        boolean hasRow;
        /** The first column that names the key. The application's own columns come before those of other schemas. */
        String column;
        boolean isOwnColumn;

        private Facts(String key) {
            this.key = key;
        }

        boolean isStored() {
            return size != null || copySize != null;
        }

        /** Tells whether its file is in place, and nothing is about to remove it. */
        boolean isLeftOver() {
            return size != null && copySize == null && !isQueued;
        }

        private void add(Fact fact, String[] values) {
            switch (fact) {
                case OBJECT -> {
                    size = Long.valueOf(values[0]);
                    isOld = Boolean.parseBoolean(values[1]);
                }
                case COPY -> copySize = Long.valueOf(values[0]);
                case QUEUED -> isQueued = true;
                default -> {
                    hasRow |= fact == Fact.ROW;
                    addColumn(values[0], Boolean.parseBoolean(values[1]));
                }
            }
        }

        private void addColumn(String label, boolean isOwn) {
            if (column == null || (isOwn && !isOwnColumn)) {
                column = label;
                isOwnColumn = isOwn;
            }
        }
    }

    private final List<Spool> partitions = new ArrayList<>();
    /** It is null if no column has texts. */
    private final NameFilter names;

    Inventory(boolean hasTexts) throws IOException {
        names = hasTexts ? new NameFilter() : null;
        while (partitions.size() < PARTITIONS) {
            partitions.add(new Spool());
        }
    }

    void addObject(String key, long size, boolean isOld) {
        write(addName(key), key, Fact.OBJECT, size, isOld);
    }

    void addCopy(String key, long size) {
        write(addName(key), key, Fact.COPY, size);
    }

    void addQueued(String key) {
        write(addName(key), key, Fact.QUEUED);
    }

    void addRow(String key, TableColumn column) {
        write(stemOf(key), key, Fact.ROW, column.label(), column.isOwn());
    }

    void addPossibleRow(String key, TableColumn column) {
        write(stemOf(key), key, Fact.POSSIBLE_ROW, column.label(), column.isOwn());
    }

    void addText(String text, TableColumn column) {
        names.find(text).forEach(stem -> write(stem, stem, Fact.MENTION, column.label(), column.isOwn()));
    }

    void forEach(Handler<Facts, Exception> each) throws Exception {
        for (Spool partition : partitions) {
            join(partition, each);
        }
    }

    @Override
    public void close() throws IOException {
        for (Spool partition : partitions) {
            partition.close();
        }
    }

    private void join(Spool partition, Handler<Facts, Exception> each) throws Exception {
        Map<String, Facts> byKey = new HashMap<>();
        Map<String, Facts> byStem = new HashMap<>();
        partition.read(row -> {
            Fact fact = Fact.valueOf(row[1]);
            Map<String, Facts> subjects = fact == Fact.MENTION ? byStem : byKey;
            subjects.computeIfAbsent(row[0], Facts::new).add(fact, Arrays.copyOfRange(row, 2, row.length));
        });
        for (Facts facts : byKey.values()) {
            Facts mention = byStem.get(stemOf(facts.key));
            if (mention != null) {
                facts.addColumn(mention.column, mention.isOwnColumn);
            }
            if (facts.hasRow || facts.isQueued || facts.isStored()) {
                each.handle(facts);
            }
        }
    }

    /** Lets later texts be searched for the key, and returns its stem. */
    private String addName(String key) {
        String stem = stemOf(key);
        if (names != null) {
            names.add(stem);
        }
        return stem;
    }

    private String stemOf(String key) {
        return names == null ? key : Mentions.stemOf(key);
    }

    /** The stem picks the partition, so that a key's facts meet the mentions of its name. */
    private void write(String stem, String subject, Fact fact, Object... values) {
        List<String> row = new ArrayList<>(List.of(subject, fact.name()));
        for (Object value : values) {
            row.add(value.toString());
        }
        int mixedHash = stem.hashCode() * 0x9E3779B9 >>> 16; // Otherwise a partition's keys would collide in its map.
        partitions.get(mixedHash % PARTITIONS).add(row.toArray(String[]::new));
    }
}
