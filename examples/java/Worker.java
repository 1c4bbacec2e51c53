import java.time.Duration;
import java.util.Map;
import leasehold.Leasehold;

/** A pool worker. It drains on SIGTERM and prints how many items were finished. Worker KIND [SECONDS-IDLE] */
public final class Worker {
    public static void main(String[] words) {
        if (words.length < 1) {
            System.err.println("usage: Worker KIND [SECONDS-IDLE]");
            System.exit(64);
        }
        var worker = Leasehold.builder().build().worker(words[0]).start(item -> {
            Thread.sleep(30);
            item.finish(Map.of("by", "java"));
        });
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            worker.close();
            System.out.println(worker.holder() + ": " + worker.outcomes().getOrDefault("finished", 0L) + " finished");
        }));
        worker.serve(Duration.ofNanos(words.length > 1 ? (long) (Double.parseDouble(words[1]) * 1e9) : Long.MAX_VALUE));
    }
}
