package leasehold.internal.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Tells which file of a folder a name means. The rules are in tests/clients/rules/paths.txt. */
record FolderPaths(Path root) {
    /** Resolves dots, doubled slashes and links to folders. A link to a file is an object of its own. */
    String canonicalKey(String name) {
        if (name.contains("://")) {
            return name;
        }
        try {
            return Spelling.isUntidy(name) || isBehindLink(name) ? resolved(name) : name;
        } catch (InvalidPathException refusal) {
            return name;
        }
    }

    /** See {@link Links#targetOf}. A link in the quarantine is read as if it were in its place. */
    String targetOf(String key) {
        Path path;
        try {
            if (!Files.isSymbolicLink(root.resolve(key))) {
                return null;
            }
            Path place = root.resolve(Objects.toString(Quarantine.originalOf(key), key));
            path = place.resolveSibling(Files.readSymbolicLink(root.resolve(key)));
        } catch (IOException | InvalidPathException noLink) {
            return null;
        }
        Path real = real(path);
        String end = Objects.toString(keyAt(real), real.toString());
        if (Files.isDirectory(real)) {
            return real.equals(real(root)) ? "" : end + "/";
        }
        return Objects.toString(keyAt(path), end);
    }

    private String resolved(String name) {
        List<String> parts = Stream.of(name.split("/")).filter(part -> !part.isEmpty() && !part.equals(".")).toList();
        String relative = String.join("/", parts);
        for (String spelled : List.of(name, relative)) {
            String key = keyAt(root.resolve(spelled));
            if (key != null) {
                return key;
            }
        }
        // The name leaves the root, as through a link to another volume.
        return parts.isEmpty() || parts.contains("..") ? name : relative;
    }

    private boolean isBehindLink(String name) {
        for (int end = name.lastIndexOf('/'); end > 0; end = name.lastIndexOf('/', end - 1)) {
            if (Files.isSymbolicLink(root.resolve(name.substring(0, end)))) {
                return true;
            }
        }
        return false;
    }

    /** Returns null if the path is not below the root. */
    private String keyAt(Path path) {
        Path top = real(root);
        Path file = path.getParent() == null ? path : real(path.getParent()).resolve(path.getFileName()).normalize();
        return file.startsWith(top) && !file.equals(top) ? FolderStore.keyOf(top, file) : null;
    }

    /** Resolves as much of the path as exists. */
    private static Path real(Path path) {
        Path real = path.getRoot();
        for (Path part : path) {
            try {
                real = real.resolve(part).toRealPath();
            } catch (IOException missing) {
                real = real.resolve(part).normalize();
            }
        }
        return real;
    }
}
