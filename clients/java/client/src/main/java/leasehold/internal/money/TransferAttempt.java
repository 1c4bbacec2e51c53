package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import leasehold.BankUnavailableException;
import leasehold.Item;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.Sender;
import leasehold.Transfer;
import leasehold.TransferCancelledException;
import leasehold.TransferRefusedException;
import leasehold.internal.basis.Digests;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.job.checks.PaidMarksCheck;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Wire;
import leasehold.internal.money.TransferDecision.Answer;
import leasehold.internal.money.TransferDecision.Call;
import leasehold.internal.money.TransferDecision.Step;
import leasehold.internal.money.TransferTables.Found;
import leasehold.internal.text.Say;

/** One attempt at a transfer: it reads the facts, and carries out the steps that {@link TransferDecision} gives. */
public final class TransferAttempt {
    private static final long DELAY_MAX_S = 300;
    private static final long HOLD_FIRST_S = 2;
    private static final long HOLD_MAX_S = 900;
    private static final long WAIT_S = 10;
    /** The bank's clock may be behind ours. */
    private static final long CLOCK_MARGIN_S = 300;
    private static final Map<TransferState, String> REASONS = Map.of(
            TransferState.REFUSED, Say.TRANSFER_REFUSED.of(),
            TransferState.RETURNED, Say.TRANSFER_RETURNED.of(),
            TransferState.UNDECIDED, Say.TRANSFER_UNDECIDED.of(),
            TransferState.DISPUTED, Say.TRANSFER_DISPUTED.of(),
            TransferState.DIFFERS, Say.TRANSFER_DIFFERS.of(),
            TransferState.HELD, Say.TRANSFER_HELD.of(),
            TransferState.WITHHELD, Say.TRANSFER_WITHHELD.of(),
            TransferState.DROPPED, Say.TRANSFER_CANCELLED.of(),
            TransferState.WAITING, Say.TRANSFER_ENQUEUED_AGAIN.of(),
            TransferState.FAILED, Say.TRANSFER_NOT_FROM_OUTBOX.of());

    /** What the application has declared. {@code find} and {@code payee} may be null, and {@code keysLastS} 0. */
    public record Options(Sender.BankCall send, Sender.DatedLookup find, Sender.Hold hold, Sender.Recorder recorder,
            Sender.ReturnRecorder returned, long keysLastS, String payee) {}

    /**
     * An item with a delay is put off, and a sent one finishes. Any other fails for good.
     *
     * @param report the coordinator's copy of the record, or null
     */
    public record End(TransferState state, String reason, long delayS, int payment, boolean isDue, JsonNode report) {}

    private static final class OtherPayee extends RuntimeException {
        OtherPayee(String message) {
            super(message);
        }
    }

    private final Item item;
    /** That of the sealed period. */
    private final JobStore history;
    private final OutboxTable outbox;
    private final TransferTables tables;
    private final Options options;
    private final String key;
    /** As the database has it, or null. */
    private TransferRow stored;
    private boolean isOutdated;
    private String seal;
    private JsonNode releaseNote;
    private TransferDecision decision;
    private Step step;
    /** Whether the step's call of {@code hold} has begun, and has not returned. */
    private boolean isHolding;
    /** Why the item is put off, without the user's text. */
    private String failure = Say.HELD_WHILE_OPEN.of();
    /** Which of the user's functions has failed and where, or null. */
    private String raised;

    public TransferAttempt(Item item, JobStore history, TransferTables tables, Options options) {
        this.item = item;
        this.history = history;
        this.tables = tables;
        this.options = options;
        outbox = history.backend().outboxTable();
        key = item.name().split("/", 4)[3];
    }

    public End run() {
        try {
            begin();
            while (step.call() != null) {
                step = step.call() == Call.FIND || step.call() == Call.SEND ? askBank() : askApplication();
                if (!step.books() && step.row() != null && !step.row().equals(stored)) {
                    history.transact(item, open -> write(open.connection(), step.row()));
                }
            }
            return end();
        } catch (OtherPayee refusal) {
            return new End(TransferState.FAILED, refusal.getMessage(), 0, 1, true, null);
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (RuntimeException error) { // its own statements, which carry nothing of the user's
            String reason = "its record cannot be used: " + error.toString().lines().findFirst().orElse("");
            return new End(TransferState.WAITING, reason, WAIT_S, 1, true, null);
        }
    }

    private End end() {
        TransferRow row = Objects.requireNonNullElse(step.row(), TransferRow.NONE);
        ObjectNode report = null;
        if (item.payload().has("transfer") && step.end() != TransferState.FAILED) {
            report = Objects.requireNonNullElse(stored, TransferRow.NONE).toReport();
            report.put("difference", step.difference());
        }
        String reason = REASONS.get(step.end());
        long delayS = 0;
        if (step.end() == TransferState.WAITING && step != TransferDecision.ENQUEUE_AGAIN) {
            reason = failure;
            delayS = doubled(1, row.failures() - 1, DELAY_MAX_S);
        } else if (step.end() == TransferState.REFUSED && new BigDecimal(row.amount()).signum() < 0) {
            reason = Say.AMOUNT_NEGATIVE.of();
        } else if (step.end() == TransferState.DROPPED && decision.remembered().isStopped()) {
            reason = Say.TRANSFER_STOPPED.of();
        }
        return new End(step.end(), reason, delayS, row.payment(), step.row() != null, report);
    }

    /** Takes the record over. {@code hold} is asked in the same transaction, so a held transfer is never begun. */
    private void begin() {
        try {
            history.transact(item, open -> {
                TransferRow row = read(open.connection());
                step = decision.begin(row.of(item.fence(), item.generation()));
                step = step.call() == Call.HOLD ? hold(open.connection()) : step;
                takeOver(open.connection(), step);
            });
        } catch (RuntimeException error) {
            if (!isHolding || error instanceof LeaseLostException) {
                throw error;
            }
            step = fail(Answer.ERROR, error);
            history.transact(item, open -> takeOver(open.connection(), step));
        }
    }

    private TransferRow read(Connection connection) throws SQLException {
        String run = history.run();
        boolean isInOutbox = outbox.lockOne(connection, item.kind(), item.name());
        Map<String, JobRow> rows = history.table().readPeriods(connection, List.of(run, TransferNames.releasedOf(run)));
        Plan plan = Plan.of(rows.containsKey(run) && rows.get(run).is(RowState.Period.FINISHED) ? rows.get(run) : null);
        JsonNode released = Plan.parse(rows.get(TransferNames.releasedOf(run)));
        releaseNote = released;
        seal = Objects.toString(plan.seal(), "");
        Found found = tables.read(connection, run, seal, key);
        stored = found.row();
        isOutdated = found.isOutdated();
        TransferRow row = Objects.requireNonNullElse(stored, TransferRow.NONE);
        if (row.fence() > item.fence()) {
            throw new LeaseLostException(item + " has a successor", null);
        }
        if (isOutdated && options.keysLastS > 0) {
            throw new LeaseException(Say.RECORD_OUTDATED.of("keysLast"));
        }
        if (options.payee != null && (row.state() != TransferState.SENT || found.isNoticed())) {
            requirePayee(plan.json().path("sealing"));
            requirePayee(released);
        }
        String currency = TransferNames.currencyOf(key, plan);
        boolean isPayable = found.due() != null && !TransferNames.isZero(found.due())
                && row.state().bank != TransferState.Bank.YES;
        var remembered = new CoordinatorRecord(item.payload().path("transfer"));
        boolean hasFind = options.find != null;
        Long now = hasFind || options.keysLastS > 0 ? (Long) tables.readClock(connection) : null;
        List<ReturnNotice> notices = found.isNoticed() ? tables.readNotices(connection, run, key) : List.of();
        List<String> others = isPayable ? TransferNames.siblings(key, currency, released) : List.of();
        decision = new TransferDecision(found.due(), currency, isInOutbox, remembered.isRetryAfter(row.fence()), hasFind,
                options.keysLastS, now, notices, findPaidOtherwise(connection, others), remembered);
        if (row.fence() == 0 && row.currency() == null && key.contains("/")) {
            return row.owing(row.amount(), currency); // leasectl may not have known the currency.
        }
        return row;
    }

    private void requirePayee(JsonNode declared) {
        String column = declared.path("payee").textValue();
        if (column != null && !TransferNames.isSameColumn(column, options.payee)) {
            throw new OtherPayee(Say.PAYEE_CHANGED.of(history.run(), column, options.payee));
        }
    }

    private String findPaidOtherwise(Connection connection, List<String> keys) throws SQLException {
        for (String other : keys) {
            Found found = tables.read(connection, history.run(), seal, other);
            if (found.row() != null && found.row().state().bank != TransferState.Bank.NO && new BigDecimal(
                    Objects.toString(found.due(), "0")).compareTo(new BigDecimal(found.row().amount())) != 0) {
                return found.row().describeAmount();
            }
        }
        return null;
    }

    private void takeOver(Connection connection, Step next) throws SQLException {
        if (next.row() != null) {
            outbox.beginOne(connection, item.kind(), item.name()); // which makes the commit durable
            write(connection, next.row());
        }
        if (next == TransferDecision.ENQUEUE_AGAIN) {
            outbox.store(connection, item.kind(), List.of(item.name()), nextPayload(), Duration.ZERO);
        }
        if (next.end() == TransferState.HELD) { // its item ends, so it takes no place among the forwarder's open rows
            Duration delay = Duration.ofSeconds(doubled(HOLD_FIRST_S, stored.failures(), HOLD_MAX_S));
            outbox.store(connection, item.kind(), List.of(item.name()), nextPayload().put("held", true), delay);
        }
    }

    /** While no amount is due, it repeats the present one. */
    private ObjectNode nextPayload() {
        if (decision.due() == null) {
            ObjectNode last = item.payload().deepCopy();
            return last.retain("amount", "seal", "currency");
        }
        return TransferNames.payloadOf(decision.due(), seal, TransferNames.isZero(decision.due()) ? null : decision.currency());
    }

    private Step hold(Connection connection) throws Exception {
        Step next;
        isHolding = true;
        try {
            String reason = options.hold.reason(connection, transfer());
            if (reason != null && reason.isEmpty()) {
                throw new IllegalArgumentException("hold returns a reason that is not empty, or null");
            }
            next = decision.after(step, reason == null ? Answer.OK : Answer.HELD, detailOf(reason));
        } catch (TransferCancelledException cancelled) {
            next = decision.after(step, Answer.CANCELLED, detailOf(cancelled));
        }
        isHolding = false;
        return next;
    }

    private Step askBank() {
        boolean isSending = step.call() == Call.SEND;
        if (isSending) {
            item.check();
        }
        String receipt;
        try {
            receipt = receiptOf(isSending ? options.send.call(transfer())
                    : options.find.find(transfer(), earliestSend()));
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (Exception error) {
            if (isSending && error instanceof BankUnavailableException unavailable && unavailable.needsNewKey()) {
                return fail(Answer.NEW_KEY, error);
            }
            return isSending && error instanceof TransferRefusedException
                    ? decision.after(step, Answer.REFUSED, detailOf(error))
                    : fail(error instanceof BankUnavailableException ? Answer.UNAVAILABLE : Answer.ERROR, error);
        }
        return decision.after(step, receipt != null || isSending ? Answer.OK : Answer.NONE, receipt);
    }

    private Instant earliestSend() {
        long keyedAt = Objects.requireNonNullElse(step.row().keyedAt(), decision.now());
        return Instant.ofEpochSecond(Math.min(keyedAt, decision.remembered().sendableSince()) - CLOCK_MARGIN_S);
    }

    private Step askApplication() {
        TransferRow last = stored;
        Step[] next = {null};
        try {
            Runnable transaction = () -> history.transact(item, open -> {
                if (step.books()) {
                    book(open.connection());
                    open.flush();
                } else {
                    next[0] = hold(open.connection());
                    takeOver(open.connection(), next[0]);
                }
            });
            if (step.call() == Call.RECORD) {
                PaidMarksCheck.watching(history, key, releaseNote, transaction);
            } else {
                transaction.run();
            }
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (RuntimeException error) {
            stored = last;
            return fail(Answer.ERROR, error);
        }
        return step.books() ? decision.after(step, Answer.OK, null) : next[0];
    }

    private void book(Connection connection) throws Exception {
        write(connection, decision.booked(step));
        if (step.call() == Call.RECORD) {
            options.recorder.record(connection, transfer(), step.row().receipt());
        } else {
            options.returned.record(connection, transfer(), decision.noticeOf(step.row()).reason());
        }
    }

    /** The error's text may have an account number, so only the application's database gets it. */
    private Step fail(Answer answer, Exception error) {
        String place = error.getStackTrace().length == 0 ? "" : " at " + error.getStackTrace()[0];
        raised = step.call().name().toLowerCase(Locale.ROOT) + " raised " + error.getClass().getSimpleName() + place;
        failure = raised + "; until the next attempt, its record has the message";
        Step next = decision.after(step, answer, detailOf(error));
        if (error instanceof InterruptedException) { // whose flag would keep a pool from lending a connection
            history.transact(item, open -> write(open.connection(), next.row()));
            Thread.currentThread().interrupt();
        }
        return next;
    }

    /** The key has the form of a random UUID, which some banks require. */
    private Transfer transfer() {
        TransferRow row = step.row();
        String reference = TransferNames.referenceOf(item.name(), row.payment());
        String hex = Digests.hash(row.keyNumber() + " " + reference);
        String uuid = String.join("-", hex.substring(0, 8), hex.substring(8, 12), "4" + hex.substring(13, 16),
                "89ab".charAt(Character.digit(hex.charAt(16), 16) % 4) + hex.substring(17, 20), hex.substring(20, 32));
        return new Transfer(reference, item.name().split("/", 4)[2], TransferNames.payeeOf(key, row.currency()),
                new BigDecimal(row.amount()), uuid);
    }

    private void write(Connection connection, TransferRow next) throws SQLException {
        if (!tables.write(connection, history.run(), key, stored, next, isOutdated)) {
            if (raised != null) { // A hook or a lost reply can fail a transaction after its commit.
                throw new LeaseException(raised + ", perhaps in a hook after its commit; the next attempt goes on");
            }
            throw new LeaseException("another has changed the record of " + item.name());
        }
        stored = next;
    }

    private static long doubled(long first, int times, long most) {
        return Math.min(first << Math.max(0, Math.min(times, 30)), most);
    }

    /** An empty one may stand for a failure. */
    private static String receiptOf(String returned) {
        if (returned != null && returned.isEmpty()) {
            throw new IllegalArgumentException("a receipt is a text that is not empty, or null");
        }
        return returned == null ? null : Wire.reason(returned, TransferTables.RECEIPT_CHARACTERS);
    }

    private static String detailOf(Exception error) {
        return detailOf(error.getClass().getSimpleName() + ": " + error.getMessage());
    }

    private static String detailOf(String text) {
        return text == null ? null : Wire.reason(text, TransferTables.DETAIL_CHARACTERS);
    }
}
