package shop;

import java.nio.file.Path;
import leasehold.Store;
import leasehold.spring.FileKind;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

@Configuration
class FileCleanup {
    @Bean
    FileKind files(@Value("${shop.files}") String folder) {
        return new FileKind("files")
                .store(Store.of(Path.of(folder)))
                .keep("placeholders/*");
    }
}
