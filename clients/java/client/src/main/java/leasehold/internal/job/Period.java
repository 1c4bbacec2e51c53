package leasehold.internal.job;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import leasehold.BasisChangedException;
import leasehold.Handler;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.LeaseScope;
import leasehold.NotCommittedException;
import leasehold.Run;
import leasehold.internal.attempt.Checks.Source;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * One attempt at a period. It decides from the history whether to begin, continue or start over. The user's code names
 * its parts as it goes, so some of that is known only at a part's beginning, or at the end. Thread-safe.
 */
public final class Period {
    private static final long REPORT_MS = 5000;
    private static final int PROGRESS_CHARACTERS = 200;
    private static final int PART_BYTES = 120;
    private static final String NO_CHUNK = "it committed writes but no chunk, so a later call could repeat them. Write "
            + "the output in inChunks or step, and write nothing before an early return. Then see leasectl stuck";
    private static final Map<Lease, Period> WORKING = new ConcurrentHashMap<>();

    public final Run run;
    public final History history;
    private final RunAttempt attempt;
    private final Map<String, Row> parts = new ConcurrentSkipListMap<>();
    private final Set<String> named = ConcurrentHashMap.newKeySet();
    private final Set<String> handedOut = ConcurrentHashMap.newKeySet();
    private final Map<String, Items> writers = new ConcurrentHashMap<>();
    private final AtomicLong looseCommits = new AtomicLong();
    private final AtomicLong commitsOutside = new AtomicLong();
    private Row period;
    private String basis;
    /** Why committed chunks cannot be continued, or null. If all their parts are done, the period may still finish. */
    private volatile String objection;
    private JobPeriod.Action discard;
    private volatile boolean isBlocked;
    private volatile boolean mustRepeat;
    private volatile boolean hasLaunched;
    private volatile boolean hasLooseOutput;
    private volatile long reportAt;

    Period(Run run, RunAttempt attempt, History history) {
        this.run = run;
        this.attempt = attempt;
        this.history = history;
        attempt.pacing = new JobCommits(true, this::noteWriteOutside);
        attempt.pace.isSparing = true;
    }

    /** Null unless the lease is that of a job whose code is running. */
    public static Period of(Lease lease) {
        return WORKING.get(lease);
    }

    <E extends Exception> void call(Handler<Period, E> code) throws E {
        var scope = new LeaseScope(run);
        WORKING.put(run, this);
        try (scope) {
            code.handle(this);
        } finally {
            WORKING.remove(run);
        }
    }

    /** Only an operator can tell whether the output was lost with the record. Returns the error to throw. */
    synchronized LeaseException disown(String fact) {
        String cause = "it " + fact + ", but " + Table.NAME + " in this database does not show that. Was the database "
                + "restored, or does another one use the same job name? If the output is incomplete, delete it and use "
                + "leasectl start-over";
        failForGood(cause, "record_lost");
        return new LeaseException(run + " did not begin: " + cause);
    }

    /** False if an earlier attempt has done everything but the finish. */
    synchronized boolean begin() {
        parts.putAll(history.takeOver(run.fence()));
        period = parts.remove(History.PERIOD);
        if (period.is("complete") || period.is("finished")) {
            return false;
        }
        List<Source> sources = attempt.checks.sources();
        basis = sources.stream().map(Source::digest).collect(Collectors.joining(" "));
        if (!hasOutput() && !period.is("mixed")) {
            history.transact(null, open -> reset(open.connection()));
            parts.clear();
        } else if ((objection = findObjection(sources)) == null) {
            Link.LOG.info("{} continues after {}", run, describe());
            update(period.next("working", null).over(basis, period.fences() + "," + run.fence()));
        }
        return true;
    }

    public synchronized void onStartOver(JobPeriod.Action action) {
        if (!named.isEmpty() || hasLaunched) {
            throw new IllegalStateException("call onStartOver before the job's first chunk");
        }
        discard = Objects.requireNonNull(action);
        if (objection != null && !mayFinish()) {
            startOver();
        }
    }

    public <P> void inChunks(String part, P start, JobPeriod.Chunk<P> work) {
        new Chunks<>(history, run, part, start, work).run(enter(part), "done", row -> note(part, row));
    }

    /** Makes the part's row, for another process. */
    public void handOut(String part) {
        enter(part);
        handedOut.add(part);
        attempt.pace.hasDeferred = true;
    }

    /** Comes before the parts of a step, whose keys end in "/" and their count. */
    public synchronized void divide(String step, int count) {
        String otherwise = Pattern.quote(step) + "( \\d+/(?!" + count + "$)\\d+)?";
        parts.keySet().stream().filter(key -> key.matches(otherwise) && parts.get(key).commits() > 0).findFirst()
                .ifPresent(key -> spoil("it no longer has the part '" + key + "'"));
    }

    /** Comes before a Spring Batch job, whose readers must not see output that will be discarded. */
    public synchronized void launch() {
        requireSameBasis();
        hasLaunched = true;
    }

    /** The items that a Spring Batch step has written. */
    public synchronized Items itemsOf(String step) {
        if (!writers.containsKey(step)) {
            admit(step);
            writers.put(step, new Items(this, step, parts.get(step)));
        }
        return writers.get(step);
    }

    /** Records, in its transaction, output that has no position. Returns what to call after the commit. */
    public Runnable noteLooseOutput(Connection connection, String step) throws SQLException {
        if (!hasLooseOutput) {
            String key = Wire.reason(step, 100) + " @" + run.fence() + "." + looseCommits.incrementAndGet();
            history.add(connection, key, Row.of(run.fence(), 1, "loose"));
        }
        return () -> {
            hasLooseOutput = true;
            history.backend().afterChunk(history.run());
        };
    }

    /** After the user's code has returned. Null if it must run again, because its first parts were discarded. */
    synchronized JobOutcome end() {
        if (mustRepeat) {
            run.release();
            return null;
        }
        if (isBlocked) {
            throw blocked();
        }
        if (named.isEmpty() && !hasLooseOutput && (commitsOutside.get() > 0 || !hasLaunched)) {
            return endWithoutChunks();
        }
        requireAllWork();
        if (mustRepeat) {
            return end();
        }
        Chunks.transact(history, run, (open, scope) -> {
            history.replace(open.connection(), History.PERIOD, period, period.next("complete", null));
            scope.mustCompare = true;
        });
        return finish();
    }

    JobOutcome finish() {
        attempt.finishChecked();
        history.markFinished();
        return JobOutcome.FINISHED;
    }

    /** Returns whether the user's code should run again. */
    synchronized boolean fail(Throwable error) {
        boolean hasChanged = attempt.checks.haveChanged() && !(named.size() > 0 && areAllDone());
        try {
            if (mustRepeat) {
                run.release();
                return true;
            }
            if (named.isEmpty() && !hasLaunched && commitsOutside.get() > Chunks.AUDIT_COMMITS) {
                failForGood(NO_CHUNK, "outside_chunks");
                return false;
            }
            if (hasChanged && attempt.pace.hasDeferred && period != null) { // undoing the change must not help
                update(period.next("mixed", null));
            }
        } catch (RuntimeException second) {
            error.addSuppressed(second);
        }
        var more = Wire.object().put("progress", describe());
        if (isBlocked || hasChanged && discard == null && (hasOutput() || hasLooseOutput)) {
            more.put("code", "basis_changed");
        }
        try {
            attempt.abort(isBlocked ? objection : error.toString(), more);
        } catch (LeaseException second) {
            error.addSuppressed(second);
        }
        return false;
    }

    void note(String part, Row row) {
        parts.put(part, row);
        if (Link.now() >= reportAt) {
            reportAt = Link.now() + REPORT_MS;
            attempt.reportProgress(Wire.reason("at least " + describe(), PROGRESS_CHARACTERS));
        }
        history.backend().afterChunk(history.run());
    }

    /** Committed output has turned out not to fit this attempt's. Starts over, or throws. */
    synchronized void spoil(String cause) {
        objection = cause;
        update(period.next("mixed", null));
        requireSameBasis();
    }

    private void noteWriteOutside() {
        if (commitsOutside.getAndIncrement() == 0 && !hasLaunched) {
            Link.LOG.warn("{} wrote outside its chunks, which a later attempt would repeat; put output in a step", run);
        }
    }

    private synchronized Row enter(String part) {
        if (named.contains(part)) {
            if (parts.containsKey(part) && parts.get(part).hasEnded()) {
                throw new IllegalStateException("the job has two parts named '" + part + "'; give each its own name");
            }
            parts.putAll(readParts()); // the code tries again, and the last commit's outcome may be unknown
        }
        admit(part);
        if (!parts.containsKey(part)) {
            Row first = Row.of(run.fence(), 0, "working");
            Chunks.transact(history, run, (open, scope) -> history.add(open.connection(), part, first));
            parts.put(part, first);
        }
        return parts.get(part);
    }

    private void admit(String part) {
        Wire.checkName(part, PART_BYTES);
        if (mustRepeat || !(mayFinish() && parts.containsKey(part))) {
            requireSameBasis();
        }
        named.add(part);
    }

    private void requireSameBasis() {
        if (objection != null && !mustRepeat) {
            startOver();
        }
        if (mustRepeat) {
            throw new NotCommittedException(run + " starts over, so its code will be called again", null);
        }
    }

    /** Work that this attempt has begun or skipped may be running on other threads, so a new attempt discards it. */
    private void startOver() {
        if (discard == null) {
            isBlocked = true;
            throw blocked();
        }
        update(period.next("mixed", null)); // also in case the function commits a part of its work
        if (!named.isEmpty() || hasLaunched) {
            mustRepeat = true;
            return;
        }
        Link.LOG.warn("{} starts over after {}: {}", run, describe(), objection);
        Row mixed = period;
        try {
            Chunks.transact(history, run, (open, scope) -> {
                discard.run();
                open.flush();
                reset(open.connection());
                scope.mustCompare = true;
            });
        } catch (RuntimeException | Error error) {
            period = mixed;
            throw error;
        }
        parts.clear();
        objection = null;
    }

    private void reset(Connection connection) throws SQLException {
        period = history.replace(connection, History.PERIOD, period,
                period.next("working", null).over(basis, Long.toString(run.fence())));
        for (String part : parts.keySet()) {
            history.table().delete(connection, history.run(), part);
        }
    }

    private void update(Row next) {
        history.transact(null, open -> history.replace(open.connection(), History.PERIOD, period, next));
        period = next;
    }

    private void requireAllWork() {
        String cause = attempt.ledger.objection(true);
        if (cause != null) {
            throw new NotCommittedException(run + " has not finished: " + cause, null);
        }
        if (!handedOut.isEmpty()) {
            parts.putAll(readParts());
        }
        for (String part : named) {
            if (!writers.containsKey(part) && !(parts.containsKey(part) && parts.get(part).hasEnded())) {
                throw new NotCommittedException(run + " has not finished: its code returned before the part '" + part
                        + "' had ended", null);
            }
        }
        parts.forEach((part, row) -> {
            boolean isMissed = writers.containsKey(part) ? !writers.get(part).hasCaughtUp() : !named.contains(part);
            if (isMissed && row.commits() > 0 && !row.is("torn") && !row.is("loose") && !mustRepeat) {
                objection = "it no longer has all of the part '" + part + "'";
                update(period.next("mixed", null));
                startOver();
            }
        });
    }

    /** Code that only looked, and returned, is not ready. Code that wrote would write again at each call. */
    private JobOutcome endWithoutChunks() {
        if (commitsOutside.get() == 0) {
            run.release();
            return JobOutcome.NOT_READY;
        }
        failForGood(NO_CHUNK, "outside_chunks");
        throw new IllegalStateException(run + " has failed: " + NO_CHUNK);
    }

    /** The table says so too, because the coordinator forgets a failed run after 30 days. */
    private void failForGood(String cause, String code) {
        try {
            period = period != null ? period : history.takeOver(run.fence()).get(History.PERIOD);
            update(period.next("mixed", null));
        } finally {
            attempt.abort(cause, Wire.object().put("code", code).put("retry", false));
        }
    }

    private String findObjection(List<Source> sources) {
        if (period.is("mixed")) {
            return "an earlier attempt has left output that cannot be continued";
        }
        if (parts.values().stream().anyMatch(row -> row.is("loose") || row.is("torn"))) {
            return "it committed writes that its position does not show";
        }
        String[] old = Objects.toString(period.basis(), "").split(" ");
        return basis.equals(period.basis()) ? null : (old.length != sources.size() ? "the list of what it reads"
                : IntStream.range(0, old.length).filter(i -> !old[i].equals(sources.get(i).digest()))
                        .mapToObj(i -> sources.get(i).name()).collect(Collectors.joining(" and "))) + " changed";
    }

    private BasisChangedException blocked() {
        return new BasisChangedException(run + " has not finished: " + objection + ", after " + describe() + ". Give "
                + "the job onStartOver, or delete the period's output and use leasectl start-over", null);
    }

    private Map<String, Row> readParts() {
        Map<String, Row> rows = history.read();
        rows.remove(History.PERIOD);
        if (rows.values().stream().anyMatch(row -> row.fence() > run.fence())) {
            throw history.lost(run.fence());
        }
        if (rows.values().stream().anyMatch(row -> row.is("torn"))) {
            throw new NotCommittedException(run + ": a chunk committed by itself, and then failed", null);
        }
        return rows;
    }

    private boolean hasOutput() {
        return parts.values().stream().anyMatch(row -> row.commits() > 0);
    }

    /** The last chunk of each part has compared the basis, so all were computed from the same one. */
    private boolean areAllDone() {
        return parts.values().stream().allMatch(row -> row.is("done")) && !hasLooseOutput;
    }

    private boolean mayFinish() {
        return areAllDone() && !period.is("mixed");
    }

    private String describe() {
        String text = parts.entrySet().stream().filter(part -> !part.getValue().is("torn")).map(part -> {
            Row row = part.getValue();
            return (parts.size() == 1 ? "" : part.getKey() + ": ") + (row.hasEnded() ? "done" : row.commits()
                    + (row.commits() == 1 ? " chunk" : " chunks")
                    + (row.position() == null ? "" : ", at " + row.position()));
        }).collect(Collectors.joining("; "));
        return Wire.reason(text.isEmpty() ? "0 chunks" : text, PROGRESS_CHARACTERS);
    }
}
