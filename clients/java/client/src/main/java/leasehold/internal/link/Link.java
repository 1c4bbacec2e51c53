package leasehold.internal.link;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import leasehold.LeaseException;
import leasehold.RefusedException;
import leasehold.Tracing;
import leasehold.UnansweredException;
import leasehold.internal.text.Messages;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One holder's connection: sends commands until they have a result.
 *
 * <p>The reader thread may block on Kafka. The timer thread never does, so it reports lost leases during an outage.
 * The link's monitor guards the link and everything built on it.
 */
public final class Link {
    public static final Logger LOG = LoggerFactory.getLogger("leasehold");
    public static final long RETRY_MS = 50;
    private static final long TICK_MS = 25;
    private static final long DROP_MS = 1000;
    private static final long RESEND_MS = 2000;
    private static final int RESEND_DOUBLINGS = 4;
    /** During a shutdown, a start or a report waits this long for its result. */
    private static final long STOPPING_MS = 2000;
    static final long OVERDUE_MS = 10000; // longer than a coordinator's failover
    private static final long ORIGIN = System.nanoTime();

    public final Monitor monitor = new Monitor();
    public final Transport transport;
    public final String holder;
    /** An unsampled trace, by which claims ask for the traces of their items. Null without tracing. */
    public final String claimTrace;
    public final List<LongConsumer> timers = new CopyOnWriteArrayList<>();
    public volatile Consumer<JsonNode> onGrant = this::matchGrant;
    /** Their partitions stay assigned, so that an ending need not wait for an assignment. */
    public volatile Supplier<List<String>> heldRuns = List::of;
    public volatile BooleanSupplier isStopping = () -> false;

    private final String incarnation = HexFormat.of().toHexDigits(new SecureRandom().nextLong());
    private final String prefix;
    private final long timeoutMs;
    private final Tracing tracing;
    private final Transport.Channel channel;
    private final Map<String, Command> commands = new LinkedHashMap<>();
    private final Queue<Runnable> callbacks = new ConcurrentLinkedQueue<>();
    private final Thread readerThread = daemon("leasehold-reader", () -> repeat(this::read));
    private final Thread timerThread = daemon("leasehold-timer", () -> repeat(this::tick));
    private long lastId;
    private long dropAt;
    private long unansweredSince = Command.NEVER;
    private volatile Exception kafkaError;
    private volatile String lastWarning;
    private volatile long timeoutWarnedAt = -OutageLog.REPEAT_MS;
    private volatile boolean hasReachedKafka;
    private boolean hasTracedOutage;
    private volatile boolean isClosed;

    public Link(Transport transport, String service, Duration timeout, Tracing tracing) {
        this.transport = transport;
        this.tracing = tracing;
        holder = service + "." + incarnation;
        prefix = transport.topicPrefix();
        timeoutMs = timeout.toMillis();
        claimTrace = tracing == Tracing.NONE ? null : "00-" + incarnation.repeat(2) + "-" + incarnation + "-00";
        channel = transport.connect(holder);
        readerThread.start();
        timerThread.start();
    }

    /** Monotonic milliseconds, never negative. */
    public static long now() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - ORIGIN);
    }

    public static Thread daemon(String name, Runnable work) {
        var thread = new Thread(work, name);
        thread.setDaemon(true);
        return thread;
    }

    public void wake() {
        LockSupport.unpark(timerThread);
    }

    /** Queues a command. It is kept until its {@code onResult} is called, it expires or it is forgotten. */
    public Command ask(String kind, String verb, String subject, JsonNode data) {
        return monitor.get(() -> {
            String topic = prefix + (verb.equals("renew") ? "lease.renewals" : kind + ".events");
            var command = new Command(incarnation + "-" + ++lastId, topic, kind + "." + verb, subject, data);
            command.traceparent = tracing.traceparent();
            command.isFollowed = channel.isFollowing(topic, subject);
            unansweredSince = Math.min(unansweredSince, now());
            commands.put(command.id, command);
            if (command.isFollowed) {
                wake();
            } else {
                channel.wake();
            }
            return command;
        });
    }

    /** Sends a command that only saves others from waiting for an expiry. */
    public Command tell(String kind, String verb, String subject, ObjectNode data) {
        return monitor.get(() -> {
            Command command = ask(kind, verb, subject, data.put("holder", holder));
            command.expires = now() + TimeUnit.HOURS.toMillis(1);
            command.onResult = answered -> {
                if (answered.is("busy")) {
                    tell(kind, verb, subject, data).due = now() + RETRY_MS;
                }
            };
            return command;
        });
    }

    public Command giveBack(JsonNode grant) {
        return tell(grant.path("kind").asText(), "release", grant.path("lease").asText(),
                Wire.credentials(grant).put("rolled_back", true));
    }

    public void forget(Command command) {
        monitor.run(() -> {
            commands.remove(command.id);
            if (command.grant != null) {
                giveBack(command.grant);
            }
        });
    }

    /** Waits until the condition holds, the time is over or the link is closed. */
    public void await(BooleanSupplier condition, long limitMs) {
        try {
            monitor.await(() -> condition.getAsBoolean() || isClosed, limitMs);
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            throw new LeaseException("interrupted while waiting for Leasehold", interrupt);
        }
    }

    public void require(Command command, BooleanSupplier condition) {
        require(command, condition, () -> false);
    }

    /** Each time the timeout has passed, {@code goesOn} says whether to wait again. */
    public void require(Command command, BooleanSupplier condition, BooleanSupplier goesOn) {
        BooleanSupplier isOver =
                () -> condition.getAsBoolean() || command.error != null || isClosed || isAbandoned(command);
        monitor.run(() -> {
            do {
                await(isOver, timeoutMs);
            } while (!isOver.getAsBoolean() && goesOn.getAsBoolean());
            if (condition.getAsBoolean()) {
                return;
            }
            if (command.error != null) {
                throw new LeaseException(command.error.getMessage(), command.error);
            }
            if (isAbandoned(command)) {
                String message = Messages.WAIT_ABANDONED.of(command.type, command.subject);
                throw command.isOfJob ? new AbandonedException(message) : new UnansweredException(message);
            }
            throw unanswered(command);
        });
    }

    /** A shutdown lets a plain run begin and end, unless its start cannot even reach Kafka. */
    private boolean isAbandoned(Command command) {
        boolean isCutOff = command.isStart() && command.deliveries == 0 && kafkaError != null;
        return isStopping.getAsBoolean() && (command.isOfJob || isCutOff) && now() - command.askedAt >= STOPPING_MS;
    }

    /** A scheduler logs each failed call, so only the first in an outage of Kafka has a stack trace. */
    private UnansweredException unanswered(Command command) {
        String cause = command.deliveries > 0 ? "is a coordinator running?" : "Kafka is unavailable: " + kafkaError;
        var error = new UnansweredException("no result for " + command.type + " " + command.subject + " within "
                + timeoutMs + " ms; " + (isClosed ? "the client is closed" : cause));
        if ((command.isOfJob || command.isStart()) && command.deliveries == 0) {
            if (hasTracedOutage) {
                error.setStackTrace(new StackTraceElement[0]);
            }
            hasTracedOutage = true;
        }
        return error;
    }

    /** Returns the expected result or throws the refusal. Retries while a row is locked. */
    public JsonNode call(String kind, String verb, String subject, JsonNode data, String expected) {
        return monitor.get(() -> {
            long until = now() + timeoutMs;
            while (true) {
                Command command = ask(kind, verb, subject, data);
                try {
                    require(command, () -> command.result != null);
                } finally {
                    forget(command);
                }
                if (command.is(expected)) {
                    return command.result;
                }
                if (!command.is("busy") || now() >= until) {
                    throw RefusedException.of(command.result);
                }
                await(() -> false, RETRY_MS);
            }
        });
    }

    public void requireAnswers() {
        monitor.run(() -> {
            if (now() - unansweredSince > OVERDUE_MS) {
                throw new UnansweredException(holder + " has had no result for " + (now() - unansweredSince) / 1000
                        + " s; is a coordinator running?");
            }
        });
    }

    /** Calls the user's code on the timer thread, outside the monitor. */
    public void later(Runnable callback) {
        callbacks.add(callback);
    }

    public void close() {
        boolean wasInterrupted = Thread.interrupted();
        monitor.run(() -> {
            await(() -> hasTriedInVain() || commands.values().stream().allMatch(command -> command.deliveries > 0),
                    RESEND_MS);
            isClosed = true;
        });
        wake();
        channel.beforeClose();
        try {
            timerThread.join();
            readerThread.join(hasTriedInVain() ? TICK_MS : RESEND_MS);
        } catch (InterruptedException interrupt) {
            wasInterrupted = true;
        }
        runCallbacks();
        channel.stopSending();
        if (wasInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** A link that has never reached Kafka holds nothing that it could give back. */
    private boolean hasTriedInVain() {
        return kafkaError != null && !hasReachedKafka;
    }

    private void repeat(Runnable step) {
        while (!isClosed) {
            try {
                step.run();
            } catch (RuntimeException error) {
                note(error);
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_MS));
            }
        }
        if (Thread.currentThread() == readerThread) {
            channel.stopReading();
        }
    }

    private void note(Exception error) {
        if (!transport.isEnabled()) {
            return; // The command's caller gets the error, and no retry can help.
        }
        boolean isTimeout = error instanceof TimeoutException;
        boolean isRepeatedTimeout = isTimeout && now() - timeoutWarnedAt < OutageLog.REPEAT_MS;
        if (kafkaError == null && isTimeout) {
            // The first lookup often times out while the application's start keeps the processors busy.
            LOG.info("{} will retry: {}", holder, error.toString());
        } else if (!isRepeatedTimeout && !error.toString().equals(lastWarning)) {
            timeoutWarnedAt = isTimeout ? now() : timeoutWarnedAt;
            lastWarning = error.toString();
            LOG.warn("{} will retry: {}", holder, error.toString());
        }
        kafkaError = error;
    }

    private void tick() {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(TICK_MS));
        monitor.run(() -> {
            long now = now();
            timers.forEach(timer -> timer.accept(now));
            for (Command command : List.copyOf(commands.values())) {
                if (now >= command.expires) {
                    forget(command);
                } else if (command.isFollowed && command.result == null && now >= command.due) {
                    command.firstSent = Math.min(command.firstSent, now);
                    command.due = Command.NEVER;
                    channel.send(command, error -> delivered(command, error));
                }
            }
            if (commands.values().stream().allMatch(command -> command.result != null)) {
                unansweredSince = Command.NEVER;
            }
        });
        runCallbacks();
    }

    private void runCallbacks() {
        for (Runnable callback = callbacks.poll(); callback != null; callback = callbacks.poll()) {
            try {
                callback.run();
            } catch (RuntimeException | Error error) {
                LOG.error("a callback failed", error);
            }
        }
    }

    private void delivered(Command command, Exception error) {
        monitor.run(() -> {
            if (error == null) {
                hasTracedOutage = false;
                command.due = now() + (RESEND_MS << Math.min(command.deliveries++, RESEND_DOUBLINGS));
                monitor.wakeReady();
            } else if (now() - command.firstSent < RESEND_MS) { // usually the topic's metadata is still on its way
                command.due = now() + TICK_MS;
            } else {
                command.due = now() + RESEND_MS;
                note(error);
            }
        });
    }

    private Set<String> awaited() {
        var keys = new HashSet<>(Set.of(holder));
        monitor.run(() -> commands.values().forEach(command -> keys.add(command.subject)));
        return keys;
    }

    private void read() {
        List<Command> waiting = monitor.get(() -> {
            if (now() >= dropAt) {
                dropAt = now() + DROP_MS;
                Set<String> keys = awaited();
                keys.addAll(heldRuns.get());
                channel.dropIdle(keys);
            }
            return commands.values().stream().filter(command -> !command.isFollowed).toList();
        });
        try {
            waiting.forEach(this::follow);
        } catch (KafkaException error) {
            note(error);
        }
        List<JsonNode> records = channel.poll(this::awaited);
        if (!records.isEmpty()) {
            monitor.run(() -> {
                records.stream().filter(record -> !record.has("outcome")).forEach(onGrant);
                records.stream().filter(record -> record.has("outcome")).forEach(this::matchResult);
                monitor.wakeReady();
            });
            wake();
        }
    }

    private void follow(Command command) {
        try {
            channel.follow(command.topic, command.subject);
            hasReachedKafka = true;
            monitor.run(() -> command.isFollowed = true);
            wake();
        } catch (LeaseException error) {
            note(error);
            monitor.run(() -> {
                command.error = error;
                forget(command);
            });
        }
    }

    private void matchGrant(JsonNode grant) {
        Command command = commands.get(grant.path("command").path("id").asText());
        if (command == null) {
            giveBack(grant);
        } else {
            command.grant = grant;
        }
    }

    private void matchResult(JsonNode result) {
        Command command = commands.get(result.path("command").path("id").asText());
        if (command == null || !command.subject.equals(result.path("lease").asText())) {
            return;
        }
        unansweredSince = now();
        if (!(result.get("original") instanceof ObjectNode original)) {
            command.result = result;
        } else if (command.result == null) {
            command.result = ((ObjectNode) result).setAll(original);
        }
        if (command.onResult != null) {
            forget(command);
            command.onResult.accept(command);
        }
    }
}
