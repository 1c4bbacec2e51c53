package leasehold;

import java.time.Duration;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.link.Wire;

/** The options of a worker. Nothing is claimed before {@link #start} or {@link #startBatches}. */
public final class WorkerBuilder {
    final Leasehold client;
    final String kind;
    int concurrency = 4;
    int prefetch;
    Attempt.Terms terms = new Attempt.Terms(30000, 600000, lease -> { });
    BiConsumer<Item, String> onSettled = (item, outcome) -> { };
    private boolean hasPrefetch;

    WorkerBuilder(Leasehold client, String kind) {
        this.client = client;
        this.kind = kind;
    }

    /** The number of threads that call the handler. The default is 4. */
    public WorkerBuilder concurrency(int threads) {
        concurrency = (int) Wire.checkRange("concurrency", threads, 1, 256);
        return this;
    }

    /**
     * How many more items to claim in advance. The default is 0, but a {@link Sender}'s worker claims those transfers
     * in advance that it can begin at once.
     */
    public WorkerBuilder prefetch(int items) {
        prefetch = (int) Wire.checkRange("prefetch", items, 0, 10000);
        hasPrefetch = true;
        return this;
    }

    /** How long a lease outlives a crashed worker. The default is 30 seconds. */
    public WorkerBuilder ttl(Duration ttl) {
        terms = new Attempt.Terms(ttl.toMillis(), terms.timeoutMs(), terms.onLost());
        return this;
    }

    /** How long a lease is renewed without a {@link Lease#check}. The default is 10 minutes. */
    public WorkerBuilder timeout(Duration timeout) {
        terms = new Attempt.Terms(terms.ttlMs(), timeout.toMillis(), terms.onLost());
        return this;
    }

    /** Called once per lost lease, on the worker's own thread. It must return quickly and not close the worker. */
    public WorkerBuilder onLost(Consumer<Lease> onLost) {
        terms = new Attempt.Terms(terms.ttlMs(), terms.timeoutMs(), onLost);
        return this;
    }

    /** Called like {@code onLost}, once per grant, with one of the {@link Worker#outcomes}. */
    public WorkerBuilder onSettled(BiConsumer<Item, String> onSettled) {
        this.onSettled = onSettled;
        return this;
    }

    public Worker start(Handler<Item, Exception> handler) {
        if (handler instanceof Sender sender) {
            return sender.startWorker(client, kind, this::startItems);
        }
        return startItems(handler);
    }

    private Worker startItems(Handler<Item, Exception> handler) {
        return new Worker(this, handler instanceof Sender && !hasPrefetch, item -> {
            if (item.isBundle()) {
                new Batch(item).handle(batch -> batch.handleEach(handler));
            } else {
                handler.handle(item);
            }
        });
    }

    /** The handler gets all the items of a bundle at once. */
    public Worker startBatches(Handler<Batch, Exception> handler) {
        if (handler instanceof Deleter deleter) {
            deleter.start(client, kind);
        }
        var worker = new Worker(this, false, item -> new Batch(item).handle(handler));
        if (handler instanceof Deleter) {
            worker.declareDeleter();
        }
        return worker;
    }
}
