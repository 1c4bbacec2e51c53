package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.Index;
import jakarta.persistence.LockModeType;
import jakarta.persistence.Table;
import leasehold.spring.FileKind;
import leasehold.spring.StoredFile;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.transaction.support.TransactionTemplate;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/** An application with the S3 store of cleanup-spring.md, and its worker. See file_service.py for the calls. */
@SpringBootApplication
class Documents {
    @Bean
    S3Client s3() {
        return Calls.s3();
    }

    /** Declares what the test has read in the report. */
    @Bean
    static BeanPostProcessor advice() {
        return new BeanPostProcessor() {
            @Override
            public Object postProcessAfterInitialization(Object bean, String name) {
                if (bean instanceof FileKind kind && System.getenv("ADVICE") != null) {
                    for (String advice : System.getenv("ADVICE").split(" ")) {
                        String[] words = advice.split("=");
                        switch (words[0]) {
                            case "keep" -> kind.keep(words[1]);
                            case "holds" -> kind.holding(words[1]);
                            default -> kind.containing(words[1]);
                        }
                    }
                }
                return bean;
            }
        };
    }

    static void call(EntityManager entities, S3Client s3, String[] words) {
        if (words[0].equals("clear")) {
            entities.createQuery("from Document", Document.class).getResultList().forEach(entities::remove);
            return;
        }
        Document document = entities.find(Document.class, Long.valueOf(words[1]), LockModeType.PESSIMISTIC_WRITE);
        if (document == null) {
            document = new Document();
            document.id = Long.valueOf(words[1]);
            entities.persist(document);
        }
        if (words[0].equals("drop")) {
            entities.remove(document);
            return;
        }
        String key = words[0].equals("put") ? "documents/" + words[2] : words[2];
        document.file = key;
        if (words[0].equals("put")) {
            s3.putObject(request -> request.bucket("files").key(key), RequestBody.fromString("text"));
        } else {
            entities.flush();
            s3.headObject(request -> request.bucket("files").key(key));
        }
    }

    public static void main(String[] arguments) throws Exception {
        ApplicationContext beans = SpringApplication.run(Documents.class, arguments);
        Calls.answer(words -> beans.getBean(TransactionTemplate.class).executeWithoutResult(
                status -> call(beans.getBean(EntityManager.class), beans.getBean(S3Client.class), words)));
    }
}

@Entity
@Table(indexes = @Index(columnList = "file"))
class Document {
    @Id
    Long id;

    String title;

    @StoredFile(delay = "${delay:604800}s")
    String file;
}
