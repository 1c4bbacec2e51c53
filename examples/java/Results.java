import java.time.Duration;
import java.util.Map;
import leasehold.Leasehold;

/** Prints each result once, except those of a stale fence. Results [SECONDS-IDLE] */
public final class Results {
    public static void main(String[] words) {
        var idle = Duration.ofNanos(words.length > 0 ? (long) (Double.parseDouble(words[0]) * 1e9) : Long.MAX_VALUE);
        long finished = 0;
        try (var results = Leasehold.builder().build().results(Map.of())) {
            for (var result = results.poll(idle); result != null; result = results.poll(idle)) {
                System.out.println(result.number() + " " + result.outcome() + " " + result.kind() + "/" + result.name()
                        + " fence " + (result.fence() == 0 ? "-" : result.fence()));
                finished += result.outcome().equals("finished") ? 1 : 0;
            }
        }
        System.out.println(finished + " finished");
    }
}
