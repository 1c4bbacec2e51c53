package leasehold.internal.files;

import java.io.IOException;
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
import java.util.function.Consumer;
import leasehold.Store;
import leasehold.internal.text.Say;

/** See {@link Store#of}. */
public record Folder(Path root) implements Store {
    @Override
    public void delete(String key) throws IOException {
        Files.deleteIfExists(pathOf(key));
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
    }

    @Override
    public void list(String folder, Consumer<Listed> each) throws IOException {
        Path top = root.toRealPath();
        Files.walkFileTree(top.resolve(folder), new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes facts) {
                if (!facts.isSymbolicLink() || !Files.isDirectory(file)) {
                    String key = top.relativize(file).toString().replace(top.getFileSystem().getSeparator(), "/");
                    each.accept(new Listed(key, facts.size(), facts.lastModifiedTime().toInstant()));
                }
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException error) throws IOException {
                return error instanceof NoSuchFileException ? FileVisitResult.CONTINUE
                        : super.visitFileFailed(file, error);
            }
        });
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
