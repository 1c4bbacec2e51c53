package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Renewals;
import leasehold.internal.link.Command;
import leasehold.internal.link.Demand;
import leasehold.internal.link.Link;
import leasehold.internal.link.Lookahead;
import leasehold.internal.link.Wire;
import leasehold.internal.money.HoldRechecks;
import leasehold.internal.text.Messages;

/** A pool worker: hands granted items to daemon threads and reports how they ended, until it is closed. */
public final class Worker implements AutoCloseable {
    private static final int HUNG_MAX = 256; // each keeps a thread, and perhaps a database connection
    private static final long GATHER_MS = 100;

    private final Leasehold client;
    private final Link link;
    private final String kind;
    private final Handler<Item, ?> handler;
    private final Attempt.Terms terms;
    private final BiConsumer<Item, String> onSettled;
    private final int concurrency;
    private final int credit;
    private final Demand demand;
    /** Null unless it is a Sender's worker without a prefetch. */
    private final Lookahead lookahead;
    private final Map<Item, Long> beginBy = new HashMap<>();
    private final Renewals renewals;
    private final ThreadPoolExecutor threads;
    private final Set<Item> inHand = new HashSet<>();
    private final Set<Item> running = ConcurrentHashMap.newKeySet();
    private final Set<Item> hung = new HashSet<>();
    private final LinkedBlockingQueue<Item> done = new LinkedBlockingQueue<>();
    private final Map<String, Long> outcomes = new ConcurrentHashMap<>();
    private long activeAt = Link.now();
    private long reportedAt = Link.now();
    private boolean isDraining;
    private volatile Runnable onDrain = () -> { };

    Worker(WorkerBuilder options, boolean looksAhead, Handler<Item, ?> handler) {
        this.handler = handler;
        client = options.client;
        kind = options.kind;
        terms = options.terms;
        onSettled = options.onSettled;
        concurrency = options.concurrency;
        credit = options.concurrency + options.prefetch;
        link = client.newLink();
        demand = new Demand(link, kind, terms.ttlMs());
        lookahead = looksAhead ? new Lookahead(concurrency) : null;
        renewals = new Renewals(link, client.observer);
        threads = new ThreadPoolExecutor(concurrency, concurrency, 0, TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(), work -> Link.daemon("leasehold-" + options.kind, work));
        client.workers.add(this);
        link.onGrant = this::take;
        link.timers.add(this::tick);
    }

    /** For {@code leasectl doctor}, and so not in a test kit. */
    void declareDeleter() {
        if (!client.backend.isInProcess()) {
            link.tell(kind, "report", "deleter", Wire.object().put("code", "deleter"));
        }
    }

    void runBeside(HoldRechecks rechecks) {
        onDrain = rechecks::stop;
        rechecks.start(link);
    }

    public String holder() {
        return link.holder;
    }

    /** Counts grants by the coordinator's answer (finished, failed, stale, ...), or else as lost or unanswered. */
    public Map<String, Long> outcomes() {
        return Map.copyOf(outcomes);
    }

    /** Blocks until the worker is closed or the JVM shuts down, then drains. Throws if its claims are refused. */
    public void serve() {
        serve(Duration.ofMillis(Command.NEVER));
    }

    /** The same, but also ends after this long without an item. */
    public void serve(Duration untilIdle) {
        var hook = new Thread(this::close);
        Runtime.getRuntime().addShutdownHook(hook);
        try {
            link.monitor.run(() -> {
                link.await(() -> isDraining || demand.error() != null
                        || busy() == 0 && Link.now() - activeAt >= untilIdle.toMillis(), Command.NEVER);
                if (demand.error() != null) {
                    throw demand.error();
                }
            });
        } finally {
            close();
            try {
                Runtime.getRuntime().removeShutdownHook(hook);
            } catch (IllegalStateException shuttingDown) {
                Link.LOG.debug("{} was drained by the JVM's shutdown", holder());
            }
        }
    }

    /** Claims nothing more and releases the unstarted items, without waiting. */
    public void stopClaiming() {
        link.monitor.run(() -> {
            if (!isDraining) {
                isDraining = true;
                onDrain.run();
                demand.close();
                inHand.forEach(this::giveBack);
            }
        });
    }

    /** Drains for up to 30 seconds. */
    @Override
    public void close() {
        close(Duration.ofSeconds(30));
    }

    /** Stops claiming and waits for the running items. Those that take longer are lost and interrupted. */
    public void close(Duration drain) {
        stopClaiming();
        link.monitor.run(() -> inHand.forEach(item -> item.stopAt = Link.now() + drain.toMillis() / 2));
        try {
            link.await(() -> busy() == 0 && demand.isClosed(), drain.toMillis());
        } finally {
            link.monitor.run(() -> {
                tick(Link.now());
                demand.abandon();
                renewals.loseAll();
                List.copyOf(inHand).forEach(item ->
                        settle(item, item.attempt.hasReached(Attempt.Phase.REPORTING) ? "unanswered" : "lost"));
            });
            threads.shutdownNow();
            link.close();
            client.workers.remove(this);
        }
    }

    void checkHealth() {
        link.monitor.run(() -> {
            if (demand.error() != null) {
                throw demand.error();
            }
            link.requireAnswers();
        });
    }

    private void take(JsonNode grant) {
        if (grant.path("traceparent").asText().equals(link.claimTrace)) { // its request had none
            ((ObjectNode) grant).remove("traceparent");
        }
        var item = new Item(client, grant, demand.take(grant), terms);
        inHand.add(item);
        if (isDraining || !item.isHeld()) {
            giveBack(item);
        } else {
            renewals.add(item.attempt, item, () -> giveBack(item));
            if (lookahead != null) {
                beginBy.put(item, Link.now() + Lookahead.WAIT_MAX_MS);
            }
            threads.execute(() -> work(item));
        }
    }

    /** Does nothing if a thread has begun the item. */
    private void giveBack(Item item) {
        if (item.attempt.enter(Attempt.Phase.WORKING)) {
            item.release();
            done.add(item);
        }
    }

    private void work(Item item) {
        if (item.attempt.enter(Attempt.Phase.WORKING)) {
            item.attempt.noteProgress();
            running.add(item);
            item.handle(handler);
            running.remove(item);
            done.add(item);
            if (threads.getQueue().isEmpty()) { // otherwise the next tick reports many at once
                link.wake();
            }
        }
    }

    private void tick(long now) {
        beginBy.forEach((item, deadline) -> {
            if (now > deadline) {
                giveBack(item);
            }
        });
        int ahead = lookahead == null ? 0 : lookahead.size(demand.waitedAt(), now);
        List<Item> items = takeDone(ahead, now);
        for (Item item : items) {
            if (lookahead != null && item.is("finish")) {
                lookahead.noteFinish(now);
            }
            if (!item.isHeld() && item.is("fail")) { // it would use the attempt that an expiry in an outage refunds
                item.verdict = null;
            }
            renewals.beginEnding(item.attempt);
        }
        report(items, now);
        replaceHungThreads(now);
        boolean waitsForEndings = ahead > 0 && items.isEmpty(); // One claim then replaces them all.
        if (!isDraining && !waitsForEndings) {
            demand.keepOpen(room(ahead), now);
        }
    }

    /** While the threads have work, endings gather, because each message costs the brokers as much as many endings. */
    private List<Item> takeDone(int ahead, long now) {
        boolean hasWork = !isDraining && (ahead > 0 || !threads.getQueue().isEmpty());
        int spare = credit - concurrency + ahead;
        List<Item> items = new ArrayList<>();
        if (!hasWork || done.size() >= spare / 3 || now - reportedAt >= GATHER_MS) {
            done.drainTo(items);
            reportedAt = now;
        }
        return items;
    }

    /** A worker that looks ahead also replaces an item without waiting for the answer to its ending. */
    private int room(int ahead) {
        int room = credit - busy();
        if (ahead > 0) {
            long reported = inHand.stream().filter(item -> item.attempt.hasReached(Attempt.Phase.REPORTING)).count();
            room += ahead + (int) Math.min(reported, ahead);
        }
        return room;
    }

    private int busy() {
        return inHand.size() - hung.size();
    }

    private void replaceHungThreads(long now) {
        hung.removeIf(item -> !running.contains(item));
        for (Item item : running) {
            if (item.hangs(now) && inHand.contains(item) && hung.size() < HUNG_MAX && hung.add(item)) {
                Link.LOG.warn(Messages.HANDLER_HANGS.of(item, hung.size(), HUNG_MAX));
            }
        }
        int size = concurrency + hung.size();
        if (size > threads.getMaximumPoolSize()) {
            threads.setMaximumPoolSize(size);
            threads.setCorePoolSize(size);
        } else if (size < threads.getMaximumPoolSize()) {
            threads.setCorePoolSize(size);
            threads.setMaximumPoolSize(size);
        }
    }

    private void report(List<Item> items, long due) {
        Map<String, List<Item>> byVerb = new HashMap<>();
        for (Item item : items) {
            if (item.verdict == null) {
                settle(item, "lost");
            } else {
                byVerb.computeIfAbsent(item.verdict.verb(), verb -> new ArrayList<>()).add(item);
            }
        }
        byVerb.forEach((verb, all) -> Wire.split(all, Wire.ITEMS, Item::toJson, (part, list) -> {
            Command command = link.ask(kind, verb, holder(), Wire.object().put("holder", holder()).set("items", list));
            command.due = due;
            command.onResult = answered -> answered(part, answered);
        }));
    }

    private void answered(List<Item> items, Command command) {
        if (command.is("malformed") && items.size() == 1) {
            Link.LOG.error("{} of {} was refused: {}", command.type, items.get(0), command.result);
            settle(items.get(0), "malformed");
        } else if (command.is("malformed")) { // one invalid item must not hold up the others
            items.forEach(item -> report(List.of(item), Link.now()));
        } else {
            // A duplicate's result lacks the items, so they are asked about again, like those that were locked.
            JsonNode answers = command.result.path("items");
            for (int i = 0; i < answers.size(); i++) {
                if (!Wire.outcome(answers.get(i)).equals("busy")) {
                    settle(items.get(i), Wire.outcome(answers.get(i)));
                }
            }
            report(items.stream().filter(inHand::contains).toList(), Link.now() + Link.RETRY_MS);
        }
    }

    private void settle(Item item, String outcome) {
        if (inHand.remove(item)) {
            hung.remove(item);
            beginBy.remove(item);
            renewals.remove(item.attempt);
            outcomes.merge(outcome, 1L, Long::sum);
            client.observer.itemSettled(kind, outcome);
            activeAt = Link.now();
            link.later(() -> onSettled.accept(item, outcome));
        }
    }
}
