import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import leasehold.Leasehold;
import leasehold.Run;
import leasehold.RunBuilder;

/** The calls of runs.py with the Java client: BROKERS PREFIX. */
public final class Caller {
    private static final AtomicLong NAMES = new AtomicLong();

    public static void main(String[] words) throws Exception {
        List<Leasehold> clients = new ArrayList<>();
        var threads = Executors.newCachedThreadPool();
        var orders = new BufferedReader(new InputStreamReader(System.in));
        try {
            for (String order = orders.readLine(); order != null; order = orders.readLine()) {
                String[] parts = order.split(" ");
                int count = Integer.parseInt(parts[0]);
                boolean isShared = parts[1].equals("1");
                while (clients.size() < (isShared ? count : 1)) {
                    clients.add(Leasehold.builder().brokers(words[0]).topicPrefix(words[1]).build());
                }
                long until = System.nanoTime() + Long.parseLong(parts[2]) * 1_000_000;
                List<Callable<String>> loops = new ArrayList<>();
                for (int i = 0; i < count; i++) {
                    Leasehold client = clients.get(isShared ? i : 0);
                    loops.add(() -> loop(client, isShared, until));
                }
                for (var loop : threads.invokeAll(loops)) {
                    System.out.print(loop.get());
                }
                System.out.println();
            }
        } finally {
            threads.shutdown();
            clients.forEach(Leasehold::close);
        }
    }

    private static String loop(Leasehold client, boolean isShared, long until) {
        var times = new StringBuilder();
        do {
            RunBuilder builder = isShared
                    ? client.run("settlement", "shared").again(true).waitUpTo(Duration.ofMinutes(1))
                    : client.run("settlement", "java-" + NAMES.incrementAndGet());
            long begun = System.nanoTime();
            Run run = builder.start();
            long granted = System.nanoTime();
            run.finish();
            long ended = System.nanoTime();
            times.append((granted - begun) / 1000).append(' ').append((ended - granted) / 1000).append('\n');
        } while (System.nanoTime() < until);
        return times.toString();
    }
}
