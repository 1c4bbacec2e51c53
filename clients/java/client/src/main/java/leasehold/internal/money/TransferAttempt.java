package leasehold.internal.money;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.BankUnavailableException;
import leasehold.Item;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.Transfer;
import leasehold.TransferCancelledException;
import leasehold.TransferRefusedException;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.job.books.AccountQuery;
import leasehold.internal.job.books.AccountQuery.Account;
import leasehold.internal.job.checks.PaidMarksCheck;
import leasehold.internal.job.store.AccountTable;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.ReleaseNote;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Wire;
import leasehold.internal.money.TransferDecision.Answer;
import leasehold.internal.money.TransferState.Bank;
import leasehold.internal.money.TransferStep.Call;
import leasehold.internal.text.Messages;

/** One attempt at a transfer: it reads the facts, and carries out the steps that {@link TransferDecision} gives. */
public final class TransferAttempt {
    private static final long DELAY_MAX_S = 300;
    private static final long DATABASE_DELAY_S = 10;
    /** A lookup goes back this much further, because the bank's clock may be behind ours. */
    private static final long CLOCK_MARGIN_S = 300;
    private static final Map<TransferState, String> REASONS = Map.of(
            TransferState.REFUSED, Messages.TRANSFER_REFUSED.of(),
            TransferState.RETURNED, Messages.TRANSFER_RETURNED.of(),
            TransferState.UNDECIDED, Messages.TRANSFER_UNDECIDED.of(),
            TransferState.DISPUTED, Messages.TRANSFER_DISPUTED.of(),
            TransferState.HELD, Messages.TRANSFER_HELD.of(),
            TransferState.WITHHELD, Messages.TRANSFER_WITHHELD.of(),
            TransferState.DROPPED, Messages.TRANSFER_CANCELLED.of(),
            TransferState.WAITING, Messages.TRANSFER_ENQUEUED_AGAIN.of(),
            TransferState.FAILED, Messages.TRANSFER_NOT_FROM_OUTBOX.of());

    private static final class PayeeChangedException extends RuntimeException {
        PayeeChangedException(String message) {
            super(message);
        }
    }

    private final Item item;
    private final JobStore sealedPeriod;
    private final OutboxTable outbox;
    private final TransferTables tables;
    private final SenderOptions options;
    private final String key;
    /** The record as the database has it, or null if there is none. */
    private TransferRow stored;
    private String seal;
    private ReleaseNote releaseNote;
    private Account account = Account.NONE;
    /** The mark of the approved account. It is null unless the attempt has compared the accounts. */
    private String approvedMark;
    private TransferDecision decision;
    private TransferStep step;
    /** This stays set if {@code hold} throws, which tells its error from one of the Sender's own statements. */
    private boolean isInHold;
    /** The coordinator gets this text if the item is put off. It never quotes the application. */
    private String reasonToWait = Messages.HELD_WHILE_OPEN.of();
    /** This says which of the application's functions has failed, and where. It is null if none has. */
    private String failedCall;
    /** The record at the call of {@code send}, or null. After a failover, only the coordinator may have it. */
    private ObjectNode reportAtSend;

    public TransferAttempt(Item item, JobStore sealedPeriod, TransferTables tables, SenderOptions options) {
        this.item = item;
        this.sealedPeriod = sealedPeriod;
        this.tables = tables;
        this.options = options;
        outbox = sealedPeriod.hooks().outboxTable();
        key = TransferNames.Name.parse(item.name()).key();
    }

    public TransferOutcome run() {
        try {
            begin();
            if (step == TransferStep.ENQUEUE_AGAIN) {
                enqueueAgain();
            }
            while (step.call() != null) {
                step = step.callsBank() ? askBank() : askApplication();
                if (!step.isBooking() && step.row() != null && !step.row().equals(stored)) {
                    sealedPeriod.transact(item, transaction -> write(transaction.connection(), step.row()));
                }
            }
            return end();
        } catch (PayeeChangedException refusal) {
            return TransferOutcome.failed(refusal.getMessage());
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (RuntimeException error) { // One of the Sender's own statements has failed, so it may be quoted.
            String firstLine = error.toString().lines().findFirst().orElse("");
            return TransferOutcome.putOff("its record cannot be used: " + firstLine, DATABASE_DELAY_S, reportAtSend);
        }
    }

    private TransferOutcome end() {
        if (step.row() != null && decision.mayDiffer(step.row())) {
            sealedPeriod.transactUnleased(connection -> ComparisonRow.ask(connection, sealedPeriod));
        }
        TransferRow row = Objects.requireNonNullElse(step.row(), TransferRow.NONE);
        ObjectNode report = null;
        if (step.end() != TransferState.FAILED) {
            report = Objects.requireNonNullElse(stored, TransferRow.NONE).toReport();
        }
        boolean isStopped = decision.facts().coordinator().isStopped() || TransferRow.STOPPED.equals(row.verdict());
        String reason = REASONS.get(step.end());
        long delayS = 0;
        if (step.end() == TransferState.WAITING && step != TransferStep.ENQUEUE_AGAIN) {
            reason = reasonToWait;
            delayS = backoff(1, row.failures() - 1, DELAY_MAX_S);
        } else if (step.end() == TransferState.REFUSED && new BigDecimal(row.amount()).signum() < 0) {
            reason = Messages.AMOUNT_NEGATIVE.of();
        } else if (step.end() == TransferState.REFUSED && decision.facts().paidInOtherCurrency() != null) {
            reason = Messages.CURRENCY_MOVED.of(decision.facts().paidInOtherCurrency());
        } else if (step.end() == TransferState.REFUSED && TransferRow.OTHER_ACCOUNT.equals(row.verdict())) {
            reason = Messages.ACCOUNT_CHANGED.of();
        } else if (step.end() == TransferState.DROPPED && isStopped) {
            reason = Messages.TRANSFER_STOPPED.of();
        }
        boolean isDue = step.row() != null;
        return new TransferOutcome(step.end(), reason, delayS, isDue, report);
    }

    /** Takes the record over. {@code hold} is asked in the same transaction, so a held transfer is never begun. */
    private void begin() {
        try {
            sealedPeriod.transact(item, transaction -> {
                TransferRow row = read(transaction.connection());
                step = decision.begin(row.takenOverBy(item.fence()));
                if (step.call() == Call.HOLD) {
                    step = hold(transaction.connection());
                }
                takeOver(transaction.connection(), step);
            });
        } catch (RuntimeException error) {
            if (!isInHold || error instanceof LeaseLostException) {
                throw error;
            }
            step = afterError(Answer.ERROR, error);
            sealedPeriod.transact(item, transaction -> takeOver(transaction.connection(), step));
        }
    }

    /** On MySQL, the first transaction has locked the gap of the missing row, so two inserts would deadlock. */
    private void enqueueAgain() {
        sealedPeriod.transact(item, transaction -> outbox.store(transaction.connection(), item.kind(),
                List.of(item.name()), nextPayload(), Duration.ZERO));
    }

    /** Reads all facts, makes the {@link #decision} from them, and returns the transfer's record. */
    private TransferRow read(Connection connection) throws SQLException {
        boolean isInOutbox = outbox.lockOne(connection, item.kind(), item.name());
        Plan plan = readPeriod(connection);
        StoredTransfer transfer = tables.read(connection, sealedPeriod.run(), seal, key);
        stored = transfer.row();
        TransferRow row = Objects.requireNonNullElse(stored, TransferRow.NONE);
        if (row.fence() > item.fence()) {
            throw new LeaseLostException(item + " has a successor", null);
        }
        if (row.state() != TransferState.SENT || transfer.hasNotices()) {
            List<String> columns = Stream.of(plan.payeeColumn(), releaseNote.payeeColumn())
                    .filter(Objects::nonNull).toList();
            if (options.payee != null) {
                columns.forEach(this::requirePayee);
            } else if (!columns.isEmpty()) {
                requireOnlyOneColumn(connection, columns);
            }
        }

        String currency = TransferNames.currencyOf(key, plan);
        BankMemory bank = readBankMemory(connection);
        List<ReturnNotice> notices =
                transfer.hasNotices() ? tables.readNotices(connection, sealedPeriod.run(), key) : List.of();
        boolean isPayable = transfer.isAnythingDue() && row.state().bank != Bank.YES;
        String paidInOtherCurrency = isPayable ? findPaidInOtherCurrency(connection, transfer, currency) : null;
        var coordinator = new CoordinatorRecord(item.payload().path("transfer"));
        boolean mayBeSent = transfer.dueOrZero().signum() > 0 && (isPayable || transfer.hasNotices());
        AccountMarks marks = plan.accountQuery() != null && mayBeSent ? readAccountMarks(connection, plan) : null;
        boolean isInGap = releaseNote.sendableSince() != Long.MAX_VALUE;
        var facts = new TransferFacts(transfer.due(), currency, isInOutbox, isInGap, notices, paidInOtherCurrency,
                coordinator, seal, BookTables.timestamp(sealedPeriod.hooks()), marks);
        decision = new TransferDecision(facts, bank, coordinator.isRetryAfter(row.fence()));

        // A release that both copies have lost may have paid it, so the bank is asked before hold can set it aside.
        boolean mayBePaidInGap = stored == null && isInGap;
        if (coordinator.showsLossOf(row)) {
            row = coordinator.replaceLost(row, currency);
        } else if (mayBePaidInGap && transfer.dueOrZero().signum() > 0 && bank.hasLookup()) {
            return row.withState(TransferState.BEGUN).withAmount(transfer.due(), currency);
        }
        // leasectl writes a record without a fence, and may not have known the currency. During a redo, no plan has it.
        if (row.fence() == 0 && row.currency() == null && key.contains("/")) {
            String known = currency != null ? currency : TransferNames.releasedCurrencyOf(key, releaseNote);
            return row.withAmount(row.amount(), known);
        }
        return row;
    }

    /** Reads the period's seal and release note. Returns its plan, which is empty unless the period is finished. */
    private Plan readPeriod(Connection connection) throws SQLException {
        String noteRun = sealedPeriod.ofReleaseNote().run();
        Map<String, JobRow> rows = sealedPeriod.table().readPeriods(connection, List.of(sealedPeriod.run(), noteRun));
        JobRow period = rows.get(sealedPeriod.run());
        Plan plan = period != null && period.is(RowState.Period.FINISHED) ? Plan.of(period) : Plan.EMPTY;
        releaseNote = ReleaseNote.of(rows.get(noteRun));
        seal = Objects.toString(plan.seal(), "");
        return plan;
    }

    /** This also keeps the {@link #account}, so that the bank gets the one that was compared. */
    private AccountMarks readAccountMarks(Connection connection, Plan plan) throws SQLException {
        account = readAccount(connection, plan, key);
        String payee = TransferNames.payeeOf(key, TransferNames.currencyOf(key, plan));
        AccountTable noted = sealedPeriod.hooks().bookTables().accounts();
        approvedMark = noted.readMark(connection, sealedPeriod.run(), seal, payee);
        return new AccountMarks(approvedMark, account.mark());
    }

    /** Returns the present account of a transfer's payee. It is empty if the seal declares none. */
    static Account readAccount(Connection connection, Plan plan, String key) throws SQLException {
        if (plan.accountQuery() == null) {
            return Account.NONE;
        }
        String payee = TransferNames.payeeOf(key, TransferNames.currencyOf(key, plan));
        Account present = new AccountQuery(plan.accountQuery()).read(connection, payee);
        return Objects.requireNonNullElse(present, Account.NONE);
    }

    private BankMemory readBankMemory(Connection connection) throws SQLException {
        boolean hasLookup = options.find != null;
        Long now = null;
        if (hasLookup || options.keysLastS > 0) {
            now = tables.readClock(connection);
        }
        return new BankMemory(hasLookup, options.keysLastS, now);
    }

    private void requirePayee(String column) {
        if (!TransferNames.isSameColumn(column, options.payee)) {
            throw new PayeeChangedException(Messages.PAYEE_CHANGED.of(sealedPeriod.run(), column, options.payee));
        }
    }

    /** Nothing says which of two columns {@code send} was written for. Other periods are read once for a run. */
    private void requireOnlyOneColumn(Connection connection, List<String> ownColumns) throws SQLException {
        String own = ownColumns.get(0);
        List<String> runAndColumn = List.of(sealedPeriod.run(), own);
        List<String> others = new ArrayList<>(ownColumns);
        if (!options.checkedPayees.contains(runAndColumn)) {
            String noteRun = sealedPeriod.ofReleaseNote().run();
            String prefix = noteRun.substring(0, noteRun.lastIndexOf('/') + 1);
            for (JobRow note : sealedPeriod.table().readPositions(connection, prefix).values()) {
                others.add(ReleaseNote.of(note).payeeColumn());
            }
        }
        for (String other : others) {
            if (other != null && !TransferNames.isSameColumn(own, other)) {
                throw new PayeeChangedException(Messages.PAYEE_UNNAMED.of(sealedPeriod.run(), other, own));
            }
        }
        options.checkedPayees.add(runAndColumn);
    }

    /** A redo may have moved a paid payee to this currency. Returns that payment's amount and currency, or null. */
    private String findPaidInOtherCurrency(Connection connection, StoredTransfer own, String currency)
            throws SQLException {
        for (String otherKey : TransferNames.keysInOtherCurrencies(key, currency, releaseNote)) {
            StoredTransfer other = tables.read(connection, sealedPeriod.run(), seal, otherKey);
            String otherCurrency = TransferNames.currencyAfter(otherKey, TransferNames.payeeOf(key, currency));
            if (other.hasLostAmount()) {
                String some = TransferNames.describeAmount(Messages.AMOUNT_UNKNOWN.of(), otherCurrency);
                return Messages.AMOUNT_PERHAPS.of(some);
            }
            if (!other.mayBePaidWrongly()) {
                continue;
            }
            var source = new Owed(readFirstDue(connection, otherKey), other.dueOrZero());
            var target = new Owed(readFirstDue(connection, key), own.dueOrZero());
            if (Owed.mayHaveMoved(new BigDecimal(other.row().amount()), source, target)) {
                String amount = TransferNames.describeAmount(other.row().amount(), otherCurrency);
                return other.row().state().bank == TransferState.Bank.YES ? amount : Messages.AMOUNT_PERHAPS.of(amount);
            }
        }
        return null;
    }

    private BigDecimal readFirstDue(Connection connection, String transferKey) throws SQLException {
        String noteRun = sealedPeriod.ofReleaseNote().run();
        return tables.read(connection, noteRun, TransferTables.FIRST_LIST, transferKey).dueOrZero();
    }

    /** Writes what must have committed before the step: the record, and the transfer's row in the outbox. */
    private void takeOver(Connection connection, TransferStep next) throws SQLException {
        if (next.row() != null) {
            outbox.beginOne(connection, item.kind(), item.name()); // This also makes the commit durable.
            write(connection, next.row());
        }
        if (next.end() == TransferState.HELD) {
            // The item ends and is enqueued anew, so that it takes no place among the forwarder's open rows.
            Duration delay = HoldRechecks.delayAfter(stored.failures(), options.rechecks != null, 0);
            outbox.store(connection, item.kind(), List.of(item.name()), nextPayload().put("held", true), delay);
            if (options.rechecks != null) {
                options.rechecks.noteHold(sealedPeriod);
            }
        }
    }

    /** Returns the payload for enqueuing the transfer again. While no amount is due, it repeats the present one. */
    private ObjectNode nextPayload() {
        String due = decision.facts().due();
        if (due == null) {
            ObjectNode present = item.payload().deepCopy();
            return present.retain("amount", "seal", "currency");
        }
        String currency = TransferNames.isZero(due) ? null : decision.facts().currency();
        return TransferNames.payloadOf(due, seal, currency);
    }

    private TransferStep hold(Connection connection) throws Exception {
        TransferStep next;
        isInHold = true;
        try {
            String reason = options.hold.reason(connection, transfer());
            if (reason != null && reason.isEmpty()) {
                throw new IllegalArgumentException("hold returns a reason that is not empty, or null");
            }
            next = decision.after(step, reason == null ? Answer.OK : Answer.HELD, detailOf(reason));
        } catch (TransferCancelledException cancelled) {
            next = decision.after(step, Answer.CANCELLED, detailOf(cancelled));
        }
        isInHold = false;
        return next;
    }

    private TransferStep askBank() {
        return step.call() == Call.SEND ? send() : find();
    }

    private TransferStep send() {
        item.check();
        reportAtSend = stored.toReport();
        String receipt;
        try {
            receipt = receiptOf(options.send.call(transfer()));
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (TransferRefusedException refusal) {
            return decision.after(step, Answer.REFUSED, detailOf(refusal));
        } catch (BankUnavailableException unavailable) {
            return afterError(unavailable.needsNewKey() ? Answer.NEW_KEY : Answer.UNAVAILABLE, unavailable);
        } catch (Exception error) {
            return afterError(Answer.ERROR, error);
        }
        return decision.after(step, Answer.OK, receipt);
    }

    private TransferStep find() {
        String receipt;
        try {
            receipt = receiptOf(options.find.find(transfer(), earliestSend()));
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (Exception error) {
            return afterError(Answer.ERROR, error);
        }
        return decision.after(step, receipt == null ? Answer.NOT_FOUND : Answer.OK, receipt);
    }

    private Instant earliestSend() {
        long keyedAt = Objects.requireNonNullElse(step.row().keyedAt(), decision.bank().now());
        long sendableSince = Math.min(decision.facts().coordinator().sendableSince(), releaseNote.sendableSince());
        return Instant.ofEpochSecond(Math.min(keyedAt, sendableSince) - CLOCK_MARGIN_S);
    }

    /** Calls {@code hold}, {@code record} or {@code returned}, in one transaction with the change of the record. */
    private TransferStep askApplication() {
        TransferRow committed = stored;
        try {
            if (step.call() == Call.HOLD) {
                return holdAndTakeOver();
            }
            if (step.call() == Call.RECORD) {
                PaidMarksCheck.observe(sealedPeriod, key, releaseNote, this::book);
            } else {
                book();
            }
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (RuntimeException error) {
            stored = committed;
            return afterError(Answer.ERROR, error);
        }
        return decision.after(step, Answer.OK, null);
    }

    private TransferStep holdAndTakeOver() {
        var next = new AtomicReference<TransferStep>();
        sealedPeriod.transact(item, transaction -> {
            next.set(hold(transaction.connection()));
            takeOver(transaction.connection(), next.get());
        });
        return next.get();
    }

    private void book() {
        sealedPeriod.transact(item, transaction -> {
            Connection connection = transaction.connection();
            if (step.call() == Call.RETURNED) {
                tables.keepReturned(connection, sealedPeriod.run(), key, decision.facts().time());
            }
            write(connection, decision.rowAfterBooking(step));
            if (step.call() == Call.RECORD) {
                options.recorder.record(connection, transfer(), step.row().receipt());
            } else {
                options.returned.record(connection, transfer(), decision.findNotice(step.row()).reason());
            }
            transaction.flush();
        });
    }

    /** The error's text may have an account number, so only the application's database gets it. */
    private TransferStep afterError(Answer answer, Exception error) {
        String place = error.getStackTrace().length == 0 ? "" : " at " + error.getStackTrace()[0];
        String function = step.call().name().toLowerCase(Locale.ROOT);
        failedCall = function + " raised " + error.getClass().getSimpleName() + place;
        reasonToWait = failedCall
                + "; until the next attempt, 'leasectl transfer ls' has the message";
        TransferStep next = decision.after(step, answer, detailOf(error));
        if (error instanceof InterruptedException) {
            // The record is written first, because a pool lends no connection to an interrupted thread.
            sealedPeriod.transact(item, transaction -> write(transaction.connection(), next.row()));
            Thread.currentThread().interrupt();
        }
        return next;
    }

    private Transfer transfer() {
        return argumentOf(item.name(), step.row(), account);
    }

    /** Returns the present payment as the application's functions see it. */
    static Transfer argumentOf(String itemName, TransferRow row, Account account) {
        var name = TransferNames.Name.parse(itemName);
        String reference = TransferNames.referenceOf(itemName, row.payment());
        String payee = TransferNames.payeeOf(name.key(), row.currency());
        String idempotencyKey = TransferNames.idempotencyKeyOf(reference, row.keyNumber());
        var amount = new BigDecimal(row.amount());
        return new Transfer(reference, name.period(), payee, amount, idempotencyKey, account.number());
    }

    private void write(Connection connection, TransferRow next) throws SQLException {
        if (!tables.write(connection, sealedPeriod.run(), key, stored, next)) {
            if (failedCall != null) { // A hook or a lost reply can fail a transaction after its commit.
                throw new LeaseException(failedCall + ", perhaps in a hook after its commit; the next attempt goes on");
            }
            throw new LeaseException("another has changed the record of " + item.name());
        }
        if (approvedMark != null) {
            trackUnconfirmedAccount(connection, next);
        }
        stored = next;
    }

    private void trackUnconfirmedAccount(Connection connection, TransferRow next) throws SQLException {
        AccountTable accounts = sealedPeriod.hooks().bookTables().accounts();
        String payee = TransferNames.payeeOf(key, next.currency());
        if (TransferRow.OTHER_ACCOUNT.equals(next.verdict())) {
            accounts.noteUnconfirmed(connection, sealedPeriod.job(), payee, approvedMark);
        } else if (next.state() == TransferState.BEGUN && stored != null && stored.hasVerdictOnAccount()) {
            accounts.forgetUnconfirmed(connection, sealedPeriod.job(), payee);
        }
    }

    /** Doubles the first delay that many times, up to a limit. */
    static long backoff(long first, int times, long most) {
        return Math.min(first << Math.max(0, Math.min(times, 30)), most);
    }

    /** An empty receipt is refused, because the application may mean a failure by it. */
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
