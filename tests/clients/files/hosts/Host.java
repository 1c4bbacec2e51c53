package shop;

import java.util.Arrays;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.transaction.support.TransactionTemplate;
import software.amazon.awssdk.services.s3.S3Client;

/** Runs the service of docs/files/trash-django.md and its worker. See file_service.py for the calls. */
@SpringBootApplication
class Host {
    @Bean
    S3Client s3() {
        return Calls.s3();
    }

    static void call(ApplicationContext beans, String[] words) {
        FileService files = beans.getBean(FileService.class);
        switch (words[0]) {
            case "atomic" -> beans.getBean(TransactionTemplate.class)
                    .executeWithoutResult(status -> call(beans, Arrays.copyOfRange(words, 1, words.length)));
            case "trash" -> files.trash(Long.parseLong(words[1]), words[2]);
            case "undelete" -> files.undelete(Long.parseLong(words[1]), words[2]);
            default -> files.upload(Long.parseLong(words[1]), words[2], new byte[Integer.parseInt(words[3])]);
        }
    }

    public static void main(String[] arguments) throws Exception {
        ApplicationContext beans = SpringApplication.run(Host.class, arguments);
        Calls.answer(words -> call(beans, words));
    }
}
