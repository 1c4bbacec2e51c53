package leasehold.internal.files;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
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
import leasehold.internal.text.Messages;

/** The store for a folder of a file system, which {@link Store#of} returns. */
public record FolderStore(Path root) implements Store {
    /** A file is put into its folder this often, because a worker may remove that folder while it is empty. */
    private static final int FOLDER_TRIES = 10;

    private interface Write {
        void to(Path path) throws IOException;
    }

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
            root.toRealPath(); // A missing volume throws, because the file may still be on it.
            return false;
        }
    }

    @Override
    public void move(String source, String target) throws IOException {
        createQuarantine();
        Files.readAttributes(pathOf(source), BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        put(target, path -> Files.move(pathOf(source), path, StandardCopyOption.REPLACE_EXISTING));
        prune(source);
    }

    @Override
    public void putProbe(String key) throws IOException {
        if (key.startsWith(Quarantine.FOLDER)) {
            Files.createDirectories(root); // Otherwise the root would be as private as the quarantine.
            createQuarantine();
        }
        put(key, path -> Files.writeString(path, "A test of Leasehold's quarantine."));
    }

    @Override
    public void list(String folder, Consumer<Listed> each) throws IOException {
        list(folder, each, (name, error) -> Link.LOG.warn("{}: {}", name, Messages.FOLDER_UNREADABLE.of(error)));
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

    /** Passes on each link with its target, including quarantined links. It skips folders that cannot be read. */
    void links(BiConsumer<String, String> each) throws IOException {
        try {
            Path top = root.toRealPath();
            walk(top, "", (name, error) -> { }, (file, attributes) -> {
                String target = attributes.isSymbolicLink() ? paths().targetOf(keyOf(top, file)) : null;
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

    /** Lists the folder, and goes on after an inner folder that cannot be read. */
    void list(String folder, Consumer<Listed> each, BiConsumer<String, Exception> onUnreadable) throws IOException {
        Path top = root.toRealPath();
        walk(top, folder, onUnreadable, (file, attributes) -> {
            if (!attributes.isSymbolicLink() || !Files.isDirectory(file)) {
                each.accept(new Listed(keyOf(top, file), attributes.size(), attributes.lastModifiedTime().toInstant()));
            }
        });
    }

    private static void walk(Path top, String folder, BiConsumer<String, Exception> onUnreadable,
            BiConsumer<Path, BasicFileAttributes> each) throws IOException {
        Files.walkFileTree(top.resolve(folder), new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                each.accept(file, attributes);
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException error) throws IOException {
                if (error instanceof AccessDeniedException && !file.equals(top.resolve(folder))) {
                    onUnreadable.accept(keyOf(top, file) + "/", error);
                } else if (!(error instanceof NoSuchFileException)) {
                    throw error;
                }
                return FileVisitResult.CONTINUE;
            }
        });
    }

    /** Returns a value that changes if the store is exchanged under a running worker. */
    Object volume() {
        try {
            return Objects.toString(Files.readAttributes(root, BasicFileAttributes.class).fileKey());
        } catch (IOException missing) {
            return missing;
        }
    }

    /** Tells whether the folder looks as a mount point does without its volume. */
    boolean isBlank() throws IOException {
        try (Stream<Path> entries = Files.list(root)) {
            return entries.allMatch(entry -> entry.endsWith("lost+found"));
        } catch (NoSuchFileException missing) {
            return true;
        }
    }

    private void createQuarantine() throws IOException {
        if (root.getFileSystem().supportedFileAttributeViews().contains("posix")) {
            Files.createDirectories(root.resolve(Quarantine.FOLDER),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        }
    }

    private void put(String key, Write write) throws IOException {
        for (int tries = 1; ; tries++) {
            try {
                Files.createDirectories(pathOf(key).getParent());
                write.to(pathOf(key));
                return;
            } catch (NoSuchFileException | FileAlreadyExistsException error) {
                if (tries == FOLDER_TRIES) {
                    throw error;
                }
            }
        }
    }

    /** Removes the empty folders of a quarantined copy. An upload may count on any other folder. */
    private void prune(String key) {
        try {
            for (int end = key.lastIndexOf('/'); end > 0; end = key.lastIndexOf('/', end - 1)) {
                String folder = key.substring(0, end);
                boolean isOurs = folder.startsWith(Quarantine.HIDDEN);
                if (!isOurs || !Files.isDirectory(pathOf(folder), LinkOption.NOFOLLOW_LINKS)) {
                    return;
                }
                Files.delete(pathOf(folder));
            }
        } catch (IOException kept) {
            Link.LOG.trace("a folder of {} stays", key);
        }
    }

    static String keyOf(Path top, Path file) {
        return top.relativize(file).toString().replace(top.getFileSystem().getSeparator(), "/");
    }

    private Path pathOf(String key) {
        Path path = root.toAbsolutePath().normalize();
        if (Arrays.stream(key.split("/", -1)).anyMatch(List.of("", ".", "..")::contains)
                || !path.resolve(key).normalize().startsWith(path)) {
            throw new IllegalArgumentException(Messages.KEY_OUTSIDE.of("'" + key + "'"));
        }
        return path.resolve(key);
    }
}
