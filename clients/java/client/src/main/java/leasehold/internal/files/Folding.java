package leasehold.internal.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import leasehold.Store;

/** Some file systems fold names: they ignore case or Unicode form. The rules are in tests/clients/rules/folding.txt. */
final class Folding {
    private Folding() {}

    /** Returns one text for all the spellings that such a file system may take for the same name. */
    static String folded(String name) {
        String decomposed = Normalizer.normalize(name, Normalizer.Form.NFD);
        return Normalizer.normalize(decomposed.toUpperCase(Locale.ROOT).toLowerCase(Locale.ROOT), Normalizer.Form.NFC);
    }

    static List<String> usualSpellings(String name) {
        return List.of(name.toLowerCase(Locale.ROOT), Normalizer.normalize(name, Normalizer.Form.NFC),
                Normalizer.normalize(name, Normalizer.Form.NFD));
    }

    /**
     * Returns the keys whose files also open in another case or Unicode form. It asks the file system about each part
     * of each key, because a single folder or volume can fold names.
     */
    static Set<String> foldedAmong(Store store, List<String> keys) {
        Set<String> found = new HashSet<>();
        if (store instanceof FolderStore folder) {
            Map<String, Boolean> answers = new HashMap<>();
            Predicate<String> isFolded =
                    path -> answers.computeIfAbsent(path, any -> opensInAnotherSpelling(folder.root(), path));
            keys.stream().filter(key -> pathsOf(key).stream().anyMatch(isFolded)).forEach(found::add);
        }
        return found;
    }

    /** Returns the key's folders, the key, and its folder in the quarantine. */
    private static List<String> pathsOf(String key) {
        List<String> paths = new ArrayList<>();
        for (int end = key.lastIndexOf('/'); end > 0; end = key.lastIndexOf('/', end - 1)) {
            paths.add(key.substring(0, end));
        }
        paths.add(key);
        paths.add(Quarantine.HIDDEN + key);
        return paths;
    }

    private static boolean opensInAnotherSpelling(Path root, String path) {
        String name = path.substring(path.lastIndexOf('/') + 1);
        Set<String> spellings = new HashSet<>(usualSpellings(name));
        spellings.add(name.toUpperCase(Locale.ROOT));
        spellings.add(withAsciiSwapped(name));
        spellings.remove(name);
        try {
            return spellings.stream().anyMatch(other -> isSameEntry(root.resolve("./" + path), other));
        } catch (InvalidPathException refusal) {
            return false;
        }
    }

    private static String withAsciiSwapped(String name) {
        var swapped = new StringBuilder();
        for (char letter : name.toCharArray()) {
            char other = Character.isUpperCase(letter) ? Character.toLowerCase(letter) : Character.toUpperCase(letter);
            swapped.append(letter < 128 ? other : letter);
        }
        return swapped.toString();
    }

    private static boolean isSameEntry(Path entry, String otherName) {
        Path other = entry.resolveSibling(otherName);
        if (!Files.exists(other) || !Files.exists(entry)) {
            return false;
        }
        try {
            if (!Files.isSymbolicLink(entry) && !Files.isSymbolicLink(other) && Files.isSameFile(entry, other)) {
                return true;
            }
            // A network file system may give each spelling an inode number of its own, but it lists only one of them.
            List<Path> unlisted = new ArrayList<>(List.of(entry, other));
            try (Stream<Path> listed = Files.list(entry.getParent())) {
                listed.forEach(unlisted::remove);
            }
            return unlisted.stream().anyMatch(Files::exists);
        } catch (NoSuchFileException gone) {
            return false;
        } catch (IOException error) { // Both names seem to exist, and doubt keeps the file.
            return true;
        }
    }
}
