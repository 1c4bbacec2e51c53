package leasehold.internal.files;

import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Finds the files, such as thumbnails, that are named after a file in use. The rules are in
 * tests/clients/rules/derived.txt. A file's mark is its name without the extension. The names in use are in a temporary
 * file, and a bit for each mark tells which marks are worth looking for there.
 */
public final class DerivedFiles implements Closeable {
    private static final Pattern SEPARATOR = Pattern.compile("[-._@ ]");
    private static final Pattern DIGIT = Pattern.compile("[0-9]");
    private static final Pattern SECOND_UPLOAD =
            Pattern.compile("_(?![^.]*[a-z]{4})(?=[^.]*[a-z])(?=[^.]*[A-Z])[A-Za-z0-9]{7}(\\.[A-Za-z0-9]+)*");
    private static final int UNIQUE_LENGTH = 20;
    private static final int PREFIX_WORDS = 2;
    private static final int OUTER_FOLDERS = 2;
    /** They take 16 MB. */
    private static final int BITS = 1 << 27;

    private final Spool used = new Spool();
    private final BitSet bits = new BitSet(BITS);

    public DerivedFiles() throws IOException {}

    public void add(String name) {
        int slash = name.lastIndexOf('/');
        int dot = name.lastIndexOf('.');
        String stem = name.substring(slash + 1, dot > slash + 1 ? dot : name.length());
        String mark = mark(List.of(name.substring(0, Math.max(0, slash))), stem);
        bits.set(Math.floorMod(mark.hashCode(), BITS));
        used.add(mark, name);
    }

    /** The original of each name that has one. Call it after the last {@link #add}. */
    public Map<String, String> find(List<String> names) throws Exception {
        Map<String, List<String>> wanted = new HashMap<>();
        for (String name : names) {
            marksIn(name).stream().filter(mark -> bits.get(Math.floorMod(mark.hashCode(), BITS)))
                    .forEach(mark -> wanted.computeIfAbsent(mark, any -> new ArrayList<>()).add(name));
        }
        Map<String, String> found = new HashMap<>();
        if (!wanted.isEmpty()) {
            used.read(row -> wanted.getOrDefault(row[0], List.of()).forEach(name -> found.put(name, row[1])));
        }
        return found;
    }

    @Override
    public void close() throws IOException {
        used.close();
    }

    /** A stem such as a UUID is recognized in any folder. */
    private static String mark(List<String> folders, String stem) {
        boolean isUnique = stem.length() >= UNIQUE_LENGTH && DIGIT.matcher(stem).find();
        return isUnique ? stem : String.join("/", folders) + "/" + stem;
    }

    private static Set<String> marksIn(String name) {
        List<String> parts = List.of(name.split("/", -1));
        int depth = parts.size() - 1;
        List<String> stems = stemsIn(parts.get(depth));
        Set<String> marks = new HashSet<>();
        for (int outer = 0; outer <= Math.min(OUTER_FOLDERS, depth); outer++) {
            for (String stem : stems) {
                marks.add(mark(parts.subList(outer, depth), stem));
            }
            if (outer < depth) { // the copies may have a folder that is named after their original
                marks.add(mark(parts.subList(outer, depth - 1), parts.get(depth - 1)));
            }
        }
        stems.forEach(stem -> marks.add(mark(parts.subList(0, Math.max(0, depth - 1)), stem)));
        return marks;
    }

    private static List<String> stemsIn(String base) {
        List<Integer> ends = new ArrayList<>(SEPARATOR.matcher(base).results().map(MatchResult::start).toList());
        List<Integer> starts = new ArrayList<>(List.of(0));
        ends.stream().limit(PREFIX_WORDS).filter(cut -> base.charAt(cut) != '.').forEach(cut -> starts.add(cut + 1));
        ends.add(base.length());
        List<String> stems = new ArrayList<>();
        for (int end : ends) {
            if (!SECOND_UPLOAD.matcher(base.substring(end)).matches()) {
                starts.stream().filter(start -> start < end).forEach(start -> stems.add(base.substring(start, end)));
            }
        }
        return stems;
    }
}
