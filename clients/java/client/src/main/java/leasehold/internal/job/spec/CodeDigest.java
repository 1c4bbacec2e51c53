package leasehold.internal.job.spec;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLClassLoader;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.WeakHashMap;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import leasehold.internal.basis.Digests;

/** A digest of the application's build. It is the same on each host that runs the build, wherever it is installed. */
public final class CodeDigest {
    /** A formula may also be in a mapper's XML or in a script. Other files, such as settings, may differ by host. */
    private static final List<String> CODE_SUFFIXES = List.of(".class", ".jar", ".xml", ".sql");
    private static final int DIGEST_CHARACTERS = 16;
    private static final Map<ClassLoader, String> BY_LOADER = Collections.synchronizedMap(new WeakHashMap<>());

    private CodeDigest() {}

    /** Reads the files only once, so call it early: a deployment may replace them while the process still runs. */
    public static String ofApplication() {
        return BY_LOADER.computeIfAbsent(Thread.currentThread().getContextClassLoader(), loader -> of(pathsOf(loader)));
    }

    /** Each path is an archive or a folder. One that does not exist is left out, as the JVM leaves it out. */
    public static String of(List<Path> classPath) {
        Set<String> files = new TreeSet<>();
        for (Path path : classPath) {
            try {
                if (Files.isDirectory(path)) {
                    addFolder(path, files);
                } else if (Files.exists(path) && path.toString().matches(".*[.](jar|war|zip)")) {
                    addArchive(path, files);
                }
            } catch (IOException error) {
                throw new UncheckedIOException("a job cannot read its own code in " + path, error);
            }
        }
        return Digests.hash(String.join("\n", files)).substring(0, DIGEST_CHARACTERS);
    }

    /** The loader of a web application has further paths. */
    private static List<Path> pathsOf(ClassLoader loader) {
        List<Path> paths = new ArrayList<>();
        for (String property : List.of("java.class.path", "jdk.module.path")) {
            Stream.of(System.getProperty(property, "").split(File.pathSeparator))
                    .filter(entry -> !entry.isEmpty())
                    .forEach(entry -> paths.add(Path.of(entry)));
        }
        if (loader instanceof URLClassLoader withPaths) {
            Stream.of(withPaths.getURLs())
                    .filter(url -> url.getProtocol().equals("file"))
                    .forEach(url -> paths.add(Path.of(URI.create(url.toString().replace(" ", "%20")))));
        }
        return paths;
    }

    /** An archive lists the checksum of each file, so no file is unpacked. */
    private static void addArchive(Path path, Set<String> files) throws IOException {
        try (var archive = new ZipFile(path.toFile())) {
            long sum = archive.stream().filter(entry -> isCode(entry.getName())).mapToLong(ZipEntry::getCrc).sum();
            files.add(Long.toString(sum));
        }
    }

    private static void addFolder(Path folder, Set<String> files) throws IOException {
        Files.walkFileTree(folder, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                if (isCode(file.toString()) && Files.isRegularFile(file) && Files.isReadable(file)) {
                    var checksum = new CRC32();
                    checksum.update(Files.readAllBytes(file));
                    files.add(folder.relativize(file) + " " + checksum.getValue());
                }
                return FileVisitResult.CONTINUE;
            }

            /** The JVM cannot load code from there either. */
            @Override
            public FileVisitResult visitFileFailed(Path file, IOException error) {
                return FileVisitResult.CONTINUE;
            }
        });
    }

    private static boolean isCode(String name) {
        return CODE_SUFFIXES.stream().anyMatch(name::endsWith);
    }
}
