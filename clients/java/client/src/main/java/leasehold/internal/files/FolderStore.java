package leasehold.internal.files;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;
import leasehold.Store;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/** See {@link Store#of}. */
public record FolderStore(Path root) implements Store {
    @Override
    public void delete(String key) throws IOException {
        Files.deleteIfExists(pathOf(key));
        prune(key);
    }

    @Override
    public boolean exists(String key) throws IOException {
        try {
            Files.readAttributes(pathOf(key), BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
            return !Files.isDirectory(pathOf(key));
        } catch (NoSuchFileException missing) {
            root.toRealPath(); // a volume that is missing has not lost the file
            return false;
        }
    }

    @Override
    public void move(String source, String target) throws IOException {
        if (root.getFileSystem().supportedFileAttributeViews().contains("posix")) {
            Files.createDirectories(root.resolve(Quarantine.FOLDER),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        }
        Files.createDirectories(pathOf(target).getParent());
        Files.move(pathOf(source), pathOf(target), StandardCopyOption.REPLACE_EXISTING);
        prune(source);
    }

    @Override
    public void putProbe(String key) throws IOException {
        Files.createDirectories(pathOf(key).getParent());
        Files.writeString(pathOf(key), "A test of Leasehold's quarantine.");
    }

    @Override
    public void list(String folder, Consumer<Listed> each) throws IOException {
        list(folder, each, (name, error) -> Link.LOG.warn("{}: {}", name, Say.FOLDER_UNREADABLE.of(error)));
    }

    @Override
    public String canonicalKey(String name) {
        return paths().canonicalKey(name);
    }

    @Override
    public void storedVersions(String prefix, BiConsumer<String, String> each) {
        // A folder keeps no versions.
    }

    FolderPaths paths() {
        return new FolderPaths(root.toAbsolutePath());
    }

    /** Each link with its target, also those in the quarantine. The report names the folders that cannot be read. */
    void links(BiConsumer<String, String> each) throws IOException {
        try {
            Path top = root.toRealPath();
            walk(top, "", (name, error) -> { }, (file, facts) -> {
                String target = facts.isSymbolicLink() ? paths().targetOf(keyOf(top, file)) : null;
                if (target != null) {
                    String key = keyOf(top, file);
                    String place = Objects.toString(Quarantine.originalOf(key), key);
                    each.accept(Links.isFolder(target) ? key + "/" : place, target);
                }
            });
        } catch (NoSuchFileException | AccessDeniedException unlisted) {
            Link.LOG.debug("the folder's links cannot be listed: {}", unlisted.toString());
        }
    }

    boolean isOneFile(String key, String other) throws IOException {
        try {
            return Files.isSameFile(root.resolve(key), root.resolve(other));
        } catch (NoSuchFileException missing) {
            return false;
        }
    }

    /** It goes on after an inner folder that cannot be read. */
    void list(String folder, Consumer<Listed> each, BiConsumer<String, Exception> skip) throws IOException {
        Path top = root.toRealPath();
        walk(top, folder, skip, (file, facts) -> {
            if (!facts.isSymbolicLink() || !Files.isDirectory(file)) {
                each.accept(new Listed(keyOf(top, file), facts.size(), facts.lastModifiedTime().toInstant()));
            }
        });
    }

    private static void walk(Path top, String folder, BiConsumer<String, Exception> skip,
            BiConsumer<Path, BasicFileAttributes> each) throws IOException {
        Files.walkFileTree(top.resolve(folder), new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes facts) {
                each.accept(file, facts);
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException error) throws IOException {
                if (error instanceof AccessDeniedException && !file.equals(top.resolve(folder))) {
                    skip.accept(keyOf(top, file) + "/", error);
                } else if (!(error instanceof NoSuchFileException)) {
                    throw error;
                }
                return FileVisitResult.CONTINUE;
            }
        });
    }

    /** It changes if the store is exchanged under a running worker. */
    Object volume() {
        try {
            return Objects.toString(Files.readAttributes(root, BasicFileAttributes.class).fileKey());
        } catch (IOException missing) {
            return missing;
        }
    }

    /** Whether it looks as a mount point does without its volume. */
    boolean isBlank() throws IOException {
        try (Stream<Path> entries = Files.list(root)) {
            return entries.allMatch(entry -> entry.endsWith("lost+found"));
        } catch (NoSuchFileException missing) {
            return true;
        }
    }

    private void prune(String key) {
        if (key.startsWith(Quarantine.HIDDEN)) {
            try {
                Files.delete(pathOf(key).getParent());
            } catch (IOException kept) {
                Link.LOG.trace("the folder of {} stays", key);
            }
        }
    }

    static String keyOf(Path top, Path file) {
        return top.relativize(file).toString().replace(top.getFileSystem().getSeparator(), "/");
    }

    private Path pathOf(String key) {
        Path path = root.toAbsolutePath().normalize();
        if (Arrays.stream(key.split("/", -1)).anyMatch(List.of("", ".", "..")::contains)
                || !path.resolve(key).normalize().startsWith(path)) {
            throw new IllegalArgumentException(Say.KEY_OUTSIDE.of("'" + key + "'"));
        }
        return path.resolve(key);
    }
}
