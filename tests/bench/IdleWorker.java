import java.io.IOException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import leasehold.Leasehold;

/** idle_worker.c with the Java client: BROKERS PREFIX KIND CREDIT. */
public final class IdleWorker {
    public static void main(String[] words) throws IOException {
        var timer = Executors.newSingleThreadScheduledExecutor();
        try (var client = Leasehold.builder().brokers(words[0]).topicPrefix(words[1]).build()) {
            System.out.println("ready");
            System.in.read();
            var worker = client.worker(words[2]).prefetch(Integer.parseInt(words[3]) - 4).start(item -> { });
            Runnable report = () -> System.out.println("finished " + worker.outcomes().getOrDefault("finished", 0L));
            timer.scheduleWithFixedDelay(report, 0, 20, TimeUnit.MILLISECONDS);
            System.in.readAllBytes();
        } finally {
            timer.shutdown();
        }
    }
}
