package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.StreamSupport;
import leasehold.LeaseException;
import leasehold.internal.job.books.AccountQuery.Account;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * Asks {@code hold} again shortly before a held transfer's row is due, and postpones the row if the hold stays. That
 * takes no grant, and so none of the bank's rate. In every other case, and if this thread fails, the row is forwarded
 * and an attempt decides.
 */
public final class HoldRechecks {
    private static final long HOLD_FIRST_S = 4;
    private static final long HOLD_MAX_S = 900;
    /** The pause between two looks grows by this much while they find nothing. */
    private static final long PAUSE_MIN_MS = 1000;
    private static final long PAUSE_MAX_MS = 15_000;
    /** The coordinator's answer is used for this long. */
    private static final long STOPS_LAST_MS = 10_000;
    /** Apart from that, the rows that are due first are asked about first. */
    private static final int SHUFFLED_MAX = 100;

    /** This rolls back what {@code hold} has written, because the attempt asks again. */
    private static final class NeedsAttemptException extends RuntimeException {}

    private final String kind;
    private final SenderOptions options;
    private final TransferTables tables;
    private final Function<TransferNames.Name, JobStore> storeOf;
    /** Each job may have its own database, and with it its own outbox. */
    private final Map<String, JobStore> storesByJob = new ConcurrentHashMap<>();
    private final Set<String> failingJobs = new HashSet<>();
    private final CountDownLatch stopping = new CountDownLatch(1);
    private volatile long pauseMs = PAUSE_MIN_MS;
    /** The transfers that operators have just stopped. Anything but an array stands for all. */
    private JsonNode stopped;
    private long stoppedUntil = Long.MIN_VALUE;

    public HoldRechecks(String kind, SenderOptions options, TransferTables tables,
            Function<TransferNames.Name, JobStore> storeOf) {
        this.kind = kind;
        this.options = options;
        this.tables = tables;
        this.storeOf = storeOf;
    }

    /** Returns when a held transfer's row is due, as tests/clients/rules/holds.txt says. */
    public static Duration delayAfter(int askedCount, boolean isRechecked, int waitingCount) {
        long untilQuestionS = Math.max(TransferAttempt.backoff(HOLD_FIRST_S, askedCount - 1, HOLD_MAX_S), waitingCount);
        return Duration.ofSeconds(Math.min(untilQuestionS + (isRechecked ? HeldRows.LEAD_S : 0), HOLD_MAX_S));
    }

    /** The database of this store may have a new hold. */
    public void noteHold(JobStore store) {
        storesByJob.putIfAbsent(store.job(), store);
        pauseMs = PAUSE_MIN_MS;
    }

    public void start(Link link) {
        Link.daemon("leasehold-" + kind + "-holds", () -> run(link)).start();
    }

    public void stop() {
        stopping.countDown();
    }

    private void run(Link link) {
        long lookedAt = Link.now();
        try {
            while (!stopping.await(PAUSE_MIN_MS, TimeUnit.MILLISECONDS)) {
                if (Link.now() - lookedAt >= pauseMs) {
                    pauseMs = Math.min(pauseMs + PAUSE_MIN_MS, PAUSE_MAX_MS);
                    storesByJob.values().forEach(store -> tryToLook(link, store));
                    lookedAt = Link.now();
                }
            }
        } catch (InterruptedException interrupted) {
            Link.LOG.warn("the holds of {} are rechecked by attempts from now on, after an interrupt", kind);
        }
    }

    private void tryToLook(Link link, JobStore store) {
        try {
            look(link, store);
            failingJobs.remove(store.job());
        } catch (RuntimeException error) {
            if (failingJobs.add(store.job())) {
                Link.LOG.warn("the holds of {} are rechecked by attempts, which use its rate: {}", kind,
                        error.getMessage());
            }
        }
    }

    private void look(Link link, JobStore store) {
        var outbox = store.hooks().outboxTable();
        List<String> dueSoon = new ArrayList<>();
        store.transactUnleased(connection -> {
            if (outbox.isInstalled(connection)) { // The jobs may all have other databases than the default one.
                dueSoon.addAll(new HeldRows(connection, kind).readNames());
            }
        });
        if (dueSoon.isEmpty()) {
            return;
        }
        store.transactUnleased(connection -> outbox.lockSent(connection, kind, List.of())); // This throws in a copy.
        for (int first = 0; first < dueSoon.size(); first += SHUFFLED_MAX) { // Other workers have read the same names.
            Collections.shuffle(dueSoon.subList(first, Math.min(first + SHUFFLED_MAX, dueSoon.size())));
        }
        for (String name : dueSoon) {
            if (stopping.getCount() == 0) {
                return;
            }
            Duration delay = isStopped(link, name) ? Duration.ZERO : recheck(name, dueSoon.size());
            if (delay != null) {
                move(store, name, delay);
            }
        }
        pauseMs = PAUSE_MIN_MS;
    }

    /** A stop reaches the application's database only when the row is forwarded. */
    private boolean isStopped(Link link, String name) {
        if (Link.now() >= stoppedUntil) {
            try {
                JsonNode question = Wire.object().put("code", "holds").put("holder", link.holder);
                stopped = link.call(kind, "report", "holds", question, "reported").path("stopped");
            } catch (LeaseException error) { // Without an answer, any transfer may be stopped.
                Link.LOG.info("the holds of {} are rechecked by attempts: {}", kind, error.getMessage());
                stopped = Wire.object();
            }
            stoppedUntil = Link.now() + STOPS_LAST_MS;
        }
        return !stopped.isArray()
                || StreamSupport.stream(stopped.spliterator(), false).anyMatch(one -> one.asText().equals(name));
    }

    /** Returns the row's new delay, or null if another has dealt with the row. */
    private Duration recheck(String name, int waitingCount) {
        var delay = new AtomicReference<Duration>();
        try {
            JobStore period = storeOf.apply(TransferNames.Name.parse(name));
            period.transact(null, transaction -> {
                if (new HeldRows(transaction.connection(), kind).readPayload(name, false) != null) {
                    delay.set(delayAfter(ask(transaction.connection(), period, name), true, waitingCount));
                }
            });
        } catch (RuntimeException error) { // The attempt meets the same answer or error, and records it.
            return Duration.ZERO;
        }
        return delay.get();
    }

    /** Returns how often the transfer has been held. Nothing is locked while hold runs, so it blocks no attempt. */
    private int ask(Connection connection, JobStore period, String name) throws Exception {
        String key = TransferNames.Name.parse(name).key();
        JobRow periodRow = period.table().readPeriods(connection, List.of(period.run())).get(period.run());
        Plan plan = periodRow != null && periodRow.is(RowState.Period.FINISHED) ? Plan.of(periodRow) : Plan.EMPTY;
        StoredTransfer stored = tables.read(connection, period.run(), Objects.toString(plan.seal(), ""), key);
        TransferRow row = stored.row();
        if (row == null || row.state() != TransferState.HELD || !row.amount().equals(stored.due())) {
            throw new NeedsAttemptException();
        }
        if (options.payee != null && !TransferNames.isSameColumn(plan.payeeColumn(), options.payee)) {
            throw new NeedsAttemptException();
        }
        Account account = TransferAttempt.readAccount(connection, plan, key);
        String reason = options.hold.reason(connection, TransferAttempt.argumentOf(name, row, account));
        if (reason == null || reason.isEmpty()) {
            throw new NeedsAttemptException();
        }
        String detail = Wire.reason(reason, TransferTables.DETAIL_CHARACTERS);
        TransferRow asked = row.withFailures(row.failures() + 1).withDetail(detail);
        tables.write(connection, period.run(), key, row, asked); // A faster attempt wins.
        return asked.failures();
    }

    private void move(JobStore store, String name, Duration delay) {
        var outbox = store.hooks().outboxTable();
        try {
            store.transactUnleased(connection -> new HeldRows(connection, kind).move(outbox, name, delay));
        } catch (LeaseException error) {
            if (!(error.getCause() instanceof SQLException cause && "40001".equals(cause.getSQLState()))) {
                throw error;
            }
        }
    }
}
