package shop;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;
import org.springframework.core.NestedExceptionUtils;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/** A Spring host's side of the calls in file_service.py, and its store. */
final class Calls {
    private Calls() {}

    static S3Client s3() {
        var login =
                AwsBasicCredentials.create(System.getenv("AWS_ACCESS_KEY_ID"), System.getenv("AWS_SECRET_ACCESS_KEY"));
        return S3Client.builder().endpointOverride(URI.create(System.getenv("AWS_ENDPOINT_URL"))).forcePathStyle(true)
                .credentialsProvider(StaticCredentialsProvider.create(login)).region(Region.US_EAST_1).build();
    }

    static void answer(Consumer<String[]> call) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.out.println("answer ready");
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            try {
                call.accept(line.split(" "));
                System.out.println("answer ok");
            } catch (RuntimeException error) {
                String text = error + " " + NestedExceptionUtils.getMostSpecificCause(error);
                System.out.println("answer " + text.replace('\n', ' '));
            }
        }
    }
}
