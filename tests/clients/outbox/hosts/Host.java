package shop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/** Runs the service of docs/cleanup-spring.md and its worker. See file_service.py for the calls. */
@SpringBootApplication
class Host {
    @Bean
    S3Client s3() {
        var login =
                AwsBasicCredentials.create(System.getenv("AWS_ACCESS_KEY_ID"), System.getenv("AWS_SECRET_ACCESS_KEY"));
        return S3Client.builder().endpointOverride(URI.create(System.getenv("AWS_ENDPOINT_URL"))).forcePathStyle(true)
                .credentialsProvider(StaticCredentialsProvider.create(login)).region(Region.US_EAST_1).build();
    }

    static void call(FileService files, String... words) {
        switch (words[0]) {
            case "atomic" -> files.tx().executeWithoutResult(status -> call(files, words[1].split(" ", 2)));
            case "trash" -> files.trash(words[1]);
            case "undelete" -> files.undelete(words[1]);
            default -> {
                String[] file = words[1].split(" ");
                files.upload(Long.parseLong(file[0]), file[1], new byte[Integer.parseInt(file[2])]);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        FileService files = SpringApplication.run(Host.class, arguments).getBean(FileService.class);
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.out.println("answer ready");
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            try {
                call(files, line.split(" ", 2));
                System.out.println("answer ok");
            } catch (RuntimeException error) {
                System.out.println("answer " + error.toString().replace('\n', ' '));
            }
        }
    }
}
