package archive;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import leasehold.spring.ItemHandler;
import leasehold.spring.StoredFile;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.stereotype.Component;
import org.springframework.transaction.support.TransactionTemplate;

/** The counterpart of documents.py in Spring, with a marked attribute. Its worker runs whenever it does. */
@SpringBootApplication
public class Documents {
    @Entity(name = "Document")
    static class Document {
        @Id Integer id;
        @StoredFile(kind = "spring-files") String file;
    }

    @Component
    static class Cleanup {
        @ItemHandler(kind = "spring-files")
        void delete(String key) throws IOException {
            Files.deleteIfExists(Path.of(System.getenv("STORE"), key));
        }
    }

    /** The upgrade's step for a handler that deletes. It uses reflection, because this is compiled against 0.5.0. */
    @Bean
    @ConditionalOnProperty("upgraded")
    static Object withoutQuarantine() throws ReflectiveOperationException {
        Class<?> type = Class.forName("leasehold.spring.FileKind");
        Object kind = type.getConstructor(String.class).newInstance("spring-files");
        return type.getMethod("withoutQuarantine").invoke(kind);
    }

    private static void save(EntityManager entities, String[] words) {
        var document = new Document();
        document.id = Integer.valueOf(words[0]);
        if (words.length > 1) {
            document.file = words[1];
            entities.merge(document);
        } else {
            entities.remove(entities.find(Document.class, document.id));
        }
    }

    public static void main(String[] calls) throws InterruptedException {
        try (var beans = SpringApplication.run(Documents.class, "--logging.level.root=WARN",
                "--spring.jpa.hibernate.ddl-auto=update", "--spring.datasource.url=" + System.getenv("DATABASE"))) {
            for (String call : calls) {
                if (call.equals("work")) {
                    Thread.currentThread().join();
                }
                beans.getBean(TransactionTemplate.class)
                        .executeWithoutResult(status -> save(beans.getBean(EntityManager.class), call.split("=")));
            }
        }
    }
}
