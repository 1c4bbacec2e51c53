package shop;

import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import leasehold.Deleter;
import leasehold.FileColumns;
import leasehold.Finding;
import leasehold.Leasehold;
import leasehold.Store;
import leasehold.Worker;
import leasehold.internal.link.Wire;
import leasehold.spring.FileKind;
import leasehold.spring.S3Store;
import leasehold.spring.StoredFile;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.ObjectVersion;
import software.amazon.awssdk.services.s3.model.S3Object;

/** The Spring application of test_file_histories.py, with a folder or with the S3 store of cleanup-spring.md. */
@SpringBootApplication
class Histories {
    static final String FILES = "files";
    static final Duration MONTH = Duration.ofDays(30);
    static final Path ROOT = Path.of(System.getenv("STORE"));
    static final S3Client S3 = System.getenv("STORE").isEmpty() ? Calls.s3() : null;
    static final Store STORE = S3 == null ? Store.of(ROOT) : new S3Store(S3, FILES);

    private static ApplicationContext beans;
    private static Worker worker;
    private static boolean hasQuarantine = true;

    @Bean
    FileKind files() {
        return new FileKind(FILES).store(STORE).quarantine(MONTH);
    }

    static Object put(String name, String text) throws IOException {
        if (S3 != null) {
            return S3.putObject(request -> request.bucket(FILES).key(name), RequestBody.fromString(text)).eTag();
        }
        Files.createDirectories(ROOT.resolve(name).getParent());
        return Files.writeString(ROOT.resolve(name), text);
    }

    static String read(String name) {
        try {
            return S3 == null ? Files.readString(name.startsWith("" + ROOT) ? Path.of(name) : Path.of("" + ROOT, name))
                    : S3.getObjectAsBytes(request -> request.bucket(FILES).key(name)).asUtf8String();
        } catch (IOException | NoSuchKeyException missing) {
            return null;
        }
    }

    static void change(String[] words) {
        EntityManager entities = beans.getBean(EntityManager.class);
        beans.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
            if (words[0].equals("set")) {
                var document = new Document();
                document.id = Long.valueOf(words[1]);
                document.file = words[2];
                entities.merge(document);
            } else {
                entities.remove(entities.find(Document.class, Long.valueOf(words[1])));
            }
            entities.flush();
            if (words[0].equals("roll back")) {
                status.setRollbackOnly();
            }
        });
    }

    static Object call(String[] words) throws Exception {
        Leasehold client = beans.getBean(Leasehold.class);
        Deleter deleter = new Deleter(new FileColumns().holding("document.file"), STORE);
        if (!hasQuarantine) {
            deleter = deleter.withoutQuarantine();
        }
        List<Finding> lines = new ArrayList<>();
        switch (words[0]) {
            case "set", "drop", "roll back" -> change(words);
            case "insert" -> beans.getBean(JdbcTemplate.class)
                    .update("INSERT INTO document VALUES (?, ?)", Long.valueOf(words[1]), words[2]);
            case "library" -> beans.getBean(FileKind.class).enqueue(words[1]);
            case "rewrite" -> {
                beans.getBean(FileKind.class).enqueue(words[1]);
                return put(words[1], words[2]);
            }
            case "make private" -> {
                return false;
            }
            case "report" -> deleter.report(client, FILES, words[1].isEmpty() ? null : "", Duration.ZERO, lines::add,
                    progress -> { });
            case "restore" -> lines.addAll(deleter.restore(client, FILES, List.of()));
            case "work" -> worker = client.worker(FILES).startBatches(deleter);
            case "no quarantine" -> hasQuarantine = false;
            case "rest" -> worker.close();
            case "erase" -> {
                return deleter.erase(client, FILES, words[1], "ann", "a leak").type();
            }
            default -> {
                return callStore(words);
            }
        }
        return lines.stream().map(line -> List.of(line.type(), line.subject())).toList();
    }

    static Object callStore(String[] words) throws IOException {
        return switch (words[0]) {
            case "put" -> put(words[1], words[2]);
            case "read" -> read(words[1]);
            case "list" -> S3.listObjectsV2Paginator(request -> request.bucket(FILES)).contents().stream()
                    .map(S3Object::key).toList();
            case "versions" -> S3.listObjectVersions(request -> request.bucket(FILES)).versions().stream()
                    .map(ObjectVersion::key).toList();
            case "keep versions" -> S3.putBucketVersioning(request -> request.bucket(FILES)
                    .versioningConfiguration(versioning -> versioning.status("Enabled"))).toString();
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    public static void main(String[] arguments) {
        try (var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            if (S3 != null) {
                S3.createBucket(request -> request.bucket(FILES));
            }
            beans = SpringApplication.run(Histories.class, "--leasehold.workers-enabled=false");
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                Object answer = call(Wire.JSON.readValue(line, String[].class));
                System.out.println("answer " + Wire.JSON.writeValueAsString(answer));
            }
        } catch (Exception error) {
            error.printStackTrace();
        }
        Runtime.getRuntime().halt(1);
    }
}

@Entity
class Document {
    @Id
    Long id;

    @StoredFile
    @Column(length = 1200)
    String file;
}
