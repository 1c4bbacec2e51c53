package leasehold;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import leasehold.internal.job.spec.JobOutline;
import leasehold.internal.job.store.ChunkEnd;
import leasehold.internal.job.store.Transactions;

/** One pass of a rehearsal: it counts the job's chunks, and crashes it at one of them. Thread-safe. */
final class Play {
    /** One loop, or one step of Spring Batch, in one period. */
    record Part(String run, String name, boolean canDiscard) {}

    /** Chunks are numbered from 1. */
    record Place(Part part, int chunk, int chunks, boolean isInside) {
        @Override
        public String toString() {
            return (isInside ? "inside" : "after") + " chunk " + chunk + " of " + chunks + " of '" + part.name + "' in "
                    + part.run;
        }
    }

    private static final Pattern VALUES = Pattern.compile("(?:(?:'[^']*+'|\\?|\\b\\d[\\d.]*+)[\\s,]*+)++");
    private static final Pattern SOURCE = Pattern.compile("(?i)\\b(?:from|join)[\\s(]+([\\p{L}\\p{N}_$.\"`]+)");

    /** Of each run, in the order in which they began. */
    final Map<String, JobOutline> outlines = new LinkedHashMap<>();
    /** Without their values. */
    final Set<String> queries = ConcurrentHashMap.newKeySet();
    /** The tables that the chunks of the first run have read. */
    final Set<String> reads = new TreeSet<>();
    /** What happens at its place instead of a crash, or null. */
    volatile Runnable event;
    /** How many chunks each part had, in the order in which the parts began. */
    final Map<Part, Integer> chunks = new LinkedHashMap<>();
    /** The tables when the crashing period, or else the first, began; and after each discard of the crashing one. */
    final List<Snapshot> beginnings = new ArrayList<>();
    /** Whether Spring's scheduler has called a job meanwhile. */
    volatile boolean hasTimer;
    private final InProcess backend;
    private final Snapshot.Reader tables;
    /** Null if it is undisturbed. */
    private final Place place;
    private final Set<String> runs = new TreeSet<>();
    private final Map<Part, Integer> fullChunks = new LinkedHashMap<>();
    /** No chunk follows the reads of a check or a discard function. */
    private final Set<String> uncommittedReads = ConcurrentHashMap.newKeySet();
    private Thread crashing;
    private boolean hasCrashed;
    private boolean hasLoop;

    Play(InProcess backend, Snapshot.Reader tables, Place place) {
        this.backend = backend;
        this.tables = tables;
        this.place = place;
    }

    synchronized boolean hasCrashed() {
        return hasCrashed;
    }

    /** A loop's last chunk often finds nothing, so it does not count. More data would not divide a single step. */
    synchronized boolean hasEnoughChunks() {
        return fullChunks.values().stream().anyMatch(count -> count > 1) || !hasLoop && !chunks.isEmpty();
    }

    void noteQuery(String sql, boolean isInChunk) {
        String text = VALUES.matcher(sql).replaceAll("? ");
        queries.add(text);
        if (isInChunk) {
            SOURCE.matcher(sql).results().forEach(found -> uncommittedReads.add(
                    Snapshot.bare(found.group(1).replaceAll("[\"`]", "").toLowerCase(Locale.ROOT))));
        }
    }

    synchronized Set<String> findFinished() {
        Set<String> finished = new TreeSet<>(runs);
        synchronized (backend) {
            finished.removeIf(run -> !backend.decisions.rows.get(run).is("finished"));
        }
        return finished;
    }

    synchronized void begin(String run, Transactions database, JobOutline outline) {
        runs.add(run);
        uncommittedReads.clear();
        outlines.put(run, outline);
        hasTimer |= isInside(".ScheduledMethodRunnable", "run");
        if (place == null ? beginnings.isEmpty() : place.part.run.equals(run)) {
            try {
                tables.use(database);
                beginnings.add(tables.read());
            } catch (Exception error) {
                throw new IllegalStateException("the rehearsal cannot read the tables: " + error, error);
            }
        }
    }

    synchronized void beforeCommit(ChunkEnd chunk) {
        var part = new Part(chunk.run(), chunk.part(), chunk.canDiscard());
        int number = chunks.merge(part, 1, Integer::sum);
        if (outlines.size() == 1) {
            reads.addAll(uncommittedReads);
        }
        fullChunks.merge(part, chunk.endsLoop() ? 0 : 1, Integer::sum);
        hasLoop |= !isInside(JobPeriod.class.getName(), "step") && !backend.transactions.isOfTasklet();
        if (hasCrashed || place == null || !part.equals(place.part) || number != place.chunk) {
            return;
        }
        hasCrashed = true;
        if (place.isInside) {
            throw backend.crash(part.run);
        }
        crashing = Thread.currentThread();
        if (event != null) {
            return;
        }
        backend.transactions.atCommit(() -> { // a dead process would run none of the application's callbacks
            backend.jobs.ended(true);
            backend.crash(part.run);
        });
    }

    synchronized void afterCommit(String run) {
        if (crashing == Thread.currentThread()) {
            crashing = null;
            if (event == null) {
                throw backend.crash(run);
            }
            CompletableFuture.runAsync(event, task -> new Thread(task).start()).join(); // this thread is the job's
        }
    }

    private static boolean isInside(String type, String method) {
        return StackWalker.getInstance().walk(frames -> frames.anyMatch(
                frame -> frame.getClassName().endsWith(type) && frame.getMethodName().equals(method)));
    }
}
