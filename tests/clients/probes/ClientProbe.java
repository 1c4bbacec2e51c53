import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.BasisChangedException;
import leasehold.Batch;
import leasehold.HeldException;
import leasehold.Item;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.RefusedException;
import leasehold.Results;
import leasehold.Run;
import leasehold.RunBuilder;
import leasehold.Worker;

/** The Java counterpart of client_probe.py. */
public final class ClientProbe {
    private static final ObjectMapper JSON = new ObjectMapper();

    static Function<Leasehold.Builder, Leasehold> factory = Leasehold.Builder::build;

    private final Map<String, String> settings = new HashMap<>();
    private final Set<String> tried = ConcurrentHashMap.newKeySet();
    private final String kind;
    private final Leasehold client;
    private Map<Integer, Results.Position> positions = Map.of();
    private Worker worker;
    private Run run;

    private ClientProbe(String[] words) {
        kind = words[1];
        Stream.of(words).skip(2).map(word -> word.split("=", 2)).forEach(pair -> settings.put(pair[0], pair[1]));
        var kafka = new HashMap<>(settings);
        kafka.keySet().removeIf(key -> !key.contains("."));
        client = factory.apply(
                Leasehold.builder().name("probe").kafka(kafka).answerTimeout(ms("answer_timeout_ms", 60000)));
        if (words[0].equals("pool")) {
            int threads = number("concurrency", 4);
            var options = client.worker(kind).concurrency(threads).prefetch(number("credit", threads) - threads)
                    .ttl(ms("ttl_ms", 30000)).timeout(ms("timeout_ms", 600000)).onLost(lease -> say("lost", of(lease)))
                    .onSettled((item, outcome) -> say("settled", of(item).put("outcome", outcome)));
            worker = settings.containsKey("batches") ? options.startBatches(this::sweep) : options.start(this::work);
        }
        say("started", JSON.createObjectNode().put("holder", worker == null ? client.holder() : worker.holder()));
    }

    public static void main(String[] words) throws Exception {
        var probe = new ClientProbe(words);
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null && !line.equals("end"); line = input.readLine()) {
            ObjectNode answer = JSON.createObjectNode().put("status", "accepted");
            try {
                probe.obey(line.split(" "), answer);
            } catch (LeaseException | IllegalArgumentException | IllegalStateException error) {
                describe(error, answer.put("status", "refused"));
            }
            say("answer", answer);
        }
        probe.client.close();
    }

    private static void describe(Exception error, ObjectNode answer) {
        answer.put("error", error.getClass().getSimpleName().replace("Exception", ""));
        answer.put("message", error.getMessage());
        answer.put("outcome", error instanceof RefusedException refused ? refused.outcome() : null);
        answer.set("changes", error instanceof BasisChangedException basis ? basis.changes() : null);
        if (error instanceof HeldException held) {
            answer.putObject("held_by").put("holder", held.holder()).put("resource", held.resource())
                    .put("until", String.valueOf(held.until()));
        }
    }

    private static double now() {
        return System.nanoTime() / 1e9;
    }

    private static ObjectNode of(Lease lease) {
        return JSON.createObjectNode().put("lease", lease.name()).put("fence", lease.fence())
                .put("attempt", lease.attempt()).put("mine", lease.isHeld());
    }

    private static void say(String what, ObjectNode fields) {
        System.out.println(fields.put("what", what).put("at", now()));
    }

    private static void keepWorking(Lease lease, long ms) throws InterruptedException {
        double until = now() + ms / 1e3;
        for (double looked = now(); looked < until && lease.isHeld(); looked = now()) {
            say("effect", of(lease).put("looked", looked));
            Thread.sleep(10);
        }
    }

    private int number(String setting, int otherwise) {
        return settings.containsKey(setting) ? Integer.parseInt(settings.get(setting)) : otherwise;
    }

    private Duration ms(String setting, int otherwise) {
        return Duration.ofMillis(number(setting, otherwise));
    }

    private void work(Item item) throws Exception {
        say("begin", of(item).set("payload", item.payload()));
        long ms = item.payload().path("ms").asLong();
        switch (item.payload().path("mode").asText()) {
            case "slow" -> keepWorking(item, ms);
            case "stubborn" -> {
                keepWorking(item, ms);
                item.finish(null);
            }
            case "checking" -> {
                keepWorking(item, ms);
                item.check();
            }
            case "stuck" -> Thread.sleep(item.attempt() == 1 ? ms : 0);
            case "fail" -> {
                if (item.attempt() == 1) {
                    throw new IOException("the disk\nis full\0\ud800" + "가".repeat(100000));
                }
            }
            case "poison" -> item.fail("never", false);
            case "declined" -> afterOnce(item, item.attempt() == 1, () -> item.fail("declined", true));
            case "later" -> afterOnce(item, tried.add(item.name()), () -> item.later(Duration.ofMillis(ms)));
            case "result" -> item.finish(Map.of("rows", 12, "names", List.of("a", "b")));
            case "large" -> item.finish(Map.of("text", "x".repeat(item.payload().get("bytes").asInt())));
            default -> { }
        }
    }

    private static void afterOnce(Item item, boolean givesUp, Runnable giveUp) throws SQLException {
        try (Connection connection = DriverManager.getConnection(System.getenv("DATABASE"))) {
            connection.setAutoCommit(false);
            say("once", of(item).put("new", item.once(connection, "pay")));
            if (givesUp) {
                giveUp.run();
            }
            connection.commit();
        }
    }

    private static void putOff(Batch batch, Batch.Entry item) {
        item.fail("forgotten", false);
        try {
            batch.later(Duration.ofMillis(200));
        } catch (RuntimeException error) {
            if (!item.name().endsWith("caught-busy")) {
                throw error;
            }
        }
    }

    private void sweep(Batch batch) throws SQLException {
        for (Batch.Entry item : batch.items()) {
            if (item.name().endsWith("busy") && tried.add(item.name())) {
                putOff(batch, item);
                return;
            }
        }
        batch.items().stream().filter(item -> item.name().matches(".*[05]") && tried.add(item.name()))
                .forEach(item -> item.fail(item.name() + "가".repeat(1000), item.name().endsWith("00")));
        try (Connection connection = DriverManager.getConnection(System.getenv("DATABASE"))) {
            connection.setAutoCommit(false);
            List<Batch.Entry> fresh = batch.once(connection, "sweep");
            fresh.stream().filter(item -> item.name().endsWith("late") && tried.add(item.name()))
                    .forEach(item -> item.fail("declined", true));
            connection.commit();
            say("batch", JSON.createObjectNode().put("size", batch.items().size())
                    .putPOJO("written", fresh.stream().map(Batch.Entry::name).toList()));
        }
    }

    private RunBuilder named(String name) {
        return client.run(kind, name).ttl(ms("ttl_ms", 30000)).timeout(ms("timeout_ms", 600000))
                .onLost(lease -> say("lost", of(lease)));
    }

    private static List<String> numbered(String prefix, String count) {
        return IntStream.range(0, Integer.parseInt(count)).mapToObj(number -> prefix + number).toList();
    }

    private void start(String[] words, ObjectNode answer) {
        Duration duration = Duration.ofMillis(Long.parseLong(words[2]));
        String[] resources = Arrays.copyOfRange(words, 3, words.length);
        RunBuilder options = named(words[1]);
        if (settings.containsKey("transactional")) {
            options.transactional(true);
        }
        run = (switch (words[0]) {
            case "patient" -> options.resources(resources).waitUpTo(duration);
            case "many" -> options.resources(numbered(words[3] + "/", words[4]));
            case "again" -> (duration.isZero() ? options : options.minHold(duration)).again(true);
            case "resume" -> options.again(true).resume(true);
            default -> options.resources(resources).requireGuarded(words[0].equals("guarded"));
        }).start();
        answer.put("fence", run.fence()).putPOJO("unguarded", run.unguarded());
        answer.put("generation", run.generation()).put("step", run.step());
    }

    private void obey(String[] words, ObjectNode answer) throws Exception {
        switch (words[0]) {
            case "start", "patient", "many", "again", "resume", "guarded" -> start(words, answer);
            case "block" -> named(words[1]).execute(held -> {
                keepWorking(held, Long.parseLong(words[2]));
                if (words[3].equals("raise")) {
                    throw new IllegalStateException("first line\nsecond line");
                }
            });
            case "advance" -> run.advance(words[1]);
            case "finish" -> run.finish(Map.of("rows", 3));
            case "release" -> run.release();
            case "throw" -> run.complete(new IllegalStateException("thrown"));
            case "close" -> run.close();
            case "request" -> client.pool(words[1]).again(words.length > 3).request(words[2], Map.of("to", "민수"));
            case "bulk" ->
                answer.putPOJO("refused", client.pool(words[1]).requestMany(numbered(words[2] + "-", words[3])));
            case "items" -> {
                var items = JSON.readTree(words[2]);
                answer.putPOJO("refused", client.pool(words[1]).requestMany(items::fieldNames, items::get));
            }
            case "cancel" -> client.cancel(words[1], words[2], "not\nneeded");
            case "enqueue", "once" -> transact(words, answer);
            case "results" -> read(Integer.parseInt(words[1]), answer.putArray("numbers"));
            case "serve" -> worker.serve();
            case "stop" -> {
                worker.close(Duration.ofMillis(Long.parseLong(words[1])));
                say("stopped", JSON.createObjectNode().putPOJO("outcomes", worker.outcomes()));
            }
            default -> throw new AssertionError("unknown command " + words[0]);
        }
    }

    private void transact(String[] words, ObjectNode answer) throws SQLException {
        try (Connection connection = DriverManager.getConnection(System.getenv("DATABASE"))) {
            connection.setAutoCommit(words[2].equals("autocommit"));
            if (words[0].equals("once")) {
                answer.put("new", run.once(connection, words[1]));
            } else {
                client.pool("cleanup").enqueue(connection, words[1], Map.of("to", "민수"));
            }
            if (words[2].equals("commit")) {
                connection.commit();
            }
        }
    }

    private void read(int count, ArrayNode numbers) {
        try (Results results = client.results(positions)) {
            while (numbers.size() < count) {
                numbers.add(results.poll(Duration.ofMinutes(1)).number());
            }
            positions = results.positions();
        }
    }
}
