package leasehold.internal.files;

import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Finds the files, such as thumbnails, that are named after a file in use. The rules are in
 * tests/clients/rules/derived.txt. A file's signature is its name without the extension. A derived file's name contains
 * the signature of its original. The originals are in a temporary file, and a filter tells which signatures are worth
 * looking for there.
 */
public final class DerivedFiles implements Closeable {
    private static final Pattern SEPARATOR = Pattern.compile("[-._@ ]");
    private static final Pattern DIGIT = Pattern.compile("[0-9]");
    /** Django adds such a random suffix to an upload whose name is taken. That upload is no copy of the first. */
    private static final Pattern SECOND_UPLOAD =
            Pattern.compile("_(?![^.]*[a-z]{4})(?=[^.]*[a-z])(?=[^.]*[A-Z])[A-Za-z0-9]{7}(\\.[A-Za-z0-9]+)*");
    private static final int UNIQUE_LENGTH = 20;
    /** A copy's name can have so many words before its original's, and its path so many folders. */
    private static final int PREFIX_WORDS = 2;
    private static final int OUTER_FOLDERS = 2;

    private final Spool originals = new Spool();
    private final BloomFilter knownSignatures = new BloomFilter();

    public DerivedFiles() throws IOException {}

    public void addOriginal(String name) {
        int slash = name.lastIndexOf('/');
        int dot = name.lastIndexOf('.');
        String folder = name.substring(0, Math.max(0, slash));
        String stem = name.substring(slash + 1, dot > slash + 1 ? dot : name.length());
        String signature = signature(List.of(folder), stem);
        knownSignatures.add(signature);
        originals.add(signature, name);
    }

    /** Maps each derived name to its original. Call it after the last {@link #addOriginal}. */
    public Map<String, String> originalsOf(List<String> names) throws Exception {
        Map<String, List<String>> namesBySignature = new HashMap<>();
        for (String name : names) {
            for (String signature : signaturesIn(name)) {
                if (knownSignatures.mayHave(signature)) {
                    namesBySignature.computeIfAbsent(signature, any -> new ArrayList<>()).add(name);
                }
            }
        }
        if (namesBySignature.isEmpty()) {
            return Map.of();
        }
        Map<String, String> found = new HashMap<>();
        originals.read(row -> {
            String signature = row[0];
            String original = row[1];
            namesBySignature.getOrDefault(signature, List.of()).forEach(name -> found.put(name, original));
        });
        return found;
    }

    @Override
    public void close() throws IOException {
        originals.close();
    }

    /** A stem such as a UUID is recognized in any folder. */
    private static String signature(List<String> folders, String stem) {
        boolean isUnique = stem.length() >= UNIQUE_LENGTH && DIGIT.matcher(stem).find();
        return isUnique ? stem : String.join("/", folders) + "/" + stem;
    }

    private static Set<String> signaturesIn(String name) {
        List<String> parts = List.of(name.split("/", -1));
        int depth = parts.size() - 1;
        List<String> stems = stemsIn(parts.get(depth));
        Set<String> signatures = new HashSet<>();
        for (int outer = 0; outer <= Math.min(OUTER_FOLDERS, depth); outer++) {
            for (String stem : stems) {
                signatures.add(signature(parts.subList(outer, depth), stem));
            }
            if (outer < depth) { // The copies may have a folder that is named after their original.
                signatures.add(signature(parts.subList(outer, depth - 1), parts.get(depth - 1)));
            }
        }
        stems.forEach(stem -> signatures.add(signature(parts.subList(0, Math.max(0, depth - 1)), stem)));
        return signatures;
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
