package leasehold.internal.money;

import static leasehold.internal.money.TransferStep.call;
import static leasehold.internal.money.TransferStep.callForRepeat;
import static leasehold.internal.money.TransferStep.end;
import static leasehold.internal.money.TransferStep.endWithoutWriting;
import static leasehold.internal.money.TransferStep.recordAs;

import java.math.BigDecimal;
import java.util.List;
import java.util.Objects;
import leasehold.internal.job.books.AccountQuery;
import leasehold.internal.link.Wire;
import leasehold.internal.money.TransferState.Bank;
import leasehold.internal.money.TransferStep.Call;
import leasehold.internal.text.Messages;

/**
 * Decides what a Sender does next with a transfer, as tests/clients/rules/transfers.txt says. Nothing here has an
 * effect; {@link TransferAttempt} carries the steps out.
 *
 * <p>This is where a second payment is refused. Only two methods lead to the bank's {@code send}: {@link #payIfDue}
 * for a payment that the bank certainly does not have, and {@link #repeatIfSafe} for one that it may have.
 *
 * @param isRetry whether an operator has asked for a payment since the record was last written
 */
record TransferDecision(TransferFacts facts, BankMemory bank, boolean isRetry) {
    /** How often one key is sent with an unknown result. With the delays, that takes an hour and a half. */
    static final int SENDS_MAX = 25;

    /** How a call of one of the Sender's functions has ended. */
    enum Answer {
        OK,
        /** The lookup has found no payment. */
        NOT_FOUND,
        HELD,
        CANCELLED,
        REFUSED,
        /** The bank has certainly not taken this request. */
        UNAVAILABLE,
        /** The bank is unavailable, and would repeat that answer under this key. */
        NEW_KEY,
        /** The function has thrown any other exception. If it was {@code send}, the bank may have paid. */
        ERROR
    }

    /** Returns the step that follows from the record. */
    TransferStep begin(TransferRow stored) {
        // Before the release, such a record has no amount.
        boolean isStoppedHere = stored.state() == TransferState.REFUSED || isStoppedEarly(stored);
        boolean isKnownHere = facts.due() != null || signOf(stored.amount()) != 0 || isStoppedHere;
        if (facts.coordinator().isReopened() && !facts.isInOutbox() && isKnownHere) {
            return TransferStep.ENQUEUE_AGAIN;
        }
        ReturnNotice notice = findNotice(stored);
        TransferRow row = stored;
        if (notice != null && stored.state().bank != Bank.YES) {
            // A return proves that the bank had the payment, which is therefore booked first.
            row = stored.confirmed(nullIfEmpty(notice.receipt()));
        }
        if (row.state() == TransferState.CONFIRMED) {
            return call(row, Call.RECORD);
        }
        if (row.state() == TransferState.SENT) {
            return notice != null ? call(row, Call.RETURNED) : end(row, TransferState.SENT);
        }
        if (row.state() == TransferState.DISPUTED) {
            return end(row, TransferState.DISPUTED);
        }
        if (!facts.isInOutbox()) {
            return endWithoutWriting(TransferState.FAILED);
        }
        if (row.state().bank == Bank.NO) {
            return payIfDue(row);
        }
        if (signOf(row.amount()) == 0) { // A restore has lost the amount, so nothing could be booked.
            return recordAs(row, TransferState.UNDECIDED);
        }
        // After two losses, a transfer counts as spent, and a redo may have come before or after its payment.
        if (facts.isInGap() && row.sends() >= SENDS_MAX && facts.due() != null && differsFromDue(row)) {
            return recordAs(row.withAmount("0", row.currency()), TransferState.UNDECIDED);
        }
        TransferRow begun = row.withState(TransferState.BEGUN);
        if (bank.hasLookup()) {
            return callForRepeat(begun, Call.FIND);
        }
        return repeatIfSafe(begun, bank.remembersKeyOf(row));
    }

    /** Returns the step that follows a call. The text is the call's receipt or reason, and may be null. */
    TransferStep after(TransferStep step, Answer answer, String text) {
        if (answer == Answer.ERROR || answer == Answer.UNAVAILABLE || answer == Answer.NEW_KEY) {
            return afterFailure(step, answer, text);
        }
        return switch (step.call()) {
            case HOLD -> afterHold(step, answer, text);
            case FIND -> afterFind(step, answer, text);
            case SEND -> afterSend(step, answer, text);
            case RECORD, RETURNED -> afterBooking(step);
        };
    }

    /** Returns the record that commits together with the application's own write. */
    TransferRow rowAfterBooking(TransferStep step) {
        if (step.call() == Call.RECORD) {
            return step.row().withState(TransferState.SENT).withDetail(null);
        }
        return facts.coordinator().restoreInto(rowAfterReturn(step.row()));
    }

    /** Returns the notice that the record's present payment has come back, or null. */
    ReturnNotice findNotice(TransferRow row) {
        List<ReturnNotice> candidates = facts.notices().stream()
                .filter(notice -> notice.payment() == row.payment())
                .filter(notice -> !notice.upholdsPayment())
                .toList();
        for (ReturnNotice notice : candidates) {
            if (notice.isCertain()) {
                return notice;
            }
        }
        for (ReturnNotice notice : candidates) {
            if (row.wasPaidWithId(notice.receipt())) {
                return notice;
            }
        }
        boolean wentThroughBank = !TransferRow.PAID_ELSEWHERE.equals(row.verdict()) || isUpheld(row.payment() - 1);
        // All keys of a payment share its reference, so a notice may be about a key that the bank has refused.
        boolean mayMeanRefusedKey = row.keyNumber() != 0 && row.state().bank != Bank.YES;
        if (candidates.isEmpty() || !wentThroughBank || mayMeanRefusedKey) {
            return null;
        }
        return candidates.get(0);
    }

    /** Tells whether a transfer that ends with this record may have changed its period's differences. */
    boolean mayDiffer(TransferRow row) {
        boolean isPaidOtherwise = row.state() == TransferState.SENT && facts.due() != null && differsFromDue(row);
        return row.payment() > 1 || isPaidOtherwise;
    }

    /** Decides about a payment that the bank certainly does not have. */
    private TransferStep payIfDue(TransferRow stored) {
        String due = facts.due();
        if (isStoppedEarly(stored)) {
            return followEarlyStop(stored);
        }
        if (stored.state() == TransferState.RETURNED && !isRetry) {
            return end(stored, TransferState.RETURNED);
        }
        if (due == null) {
            return endWithoutWriting(TransferState.WITHHELD);
        }
        if (signOf(due) == 0) {
            return endWithoutWriting(TransferState.SENT);
        }
        TransferRow row = stored.withAmount(due, facts.currency()).withReceipt(null);
        boolean isStopped = facts.coordinator().isStopped();
        // A refusal of a negative amount is the Sender's own, and ends when a redo corrects the amount.
        boolean needsRetry = stored.state() == TransferState.REFUSED && (signOf(stored.amount()) >= 0 || isStopped);
        if (needsRetry && !isRetry) { // The payee may have been paid by other means.
            return end(signOf(due) > 0 ? row : stored, TransferState.REFUSED);
        }
        if (facts.account() != null && isRetriedAfterBank(stored)) {
            row = row.withAccount(facts.account().present());
        }
        if (signOf(due) < 0) {
            return refuseNegative(row);
        }
        if (row.state() == TransferState.REFUSED || row.state() == TransferState.DENIED) {
            // Under the old key, the bank would replay its stored answer.
            row = row.withUnusedKey(row.keyNumber() + 1);
        }
        TransferRow unsent = row.withState(TransferState.UNSENT);
        if (isStopped) {
            return end(unsent.withDetail(Messages.TRANSFER_STOPPED.of()), TransferState.DROPPED);
        }
        if (facts.paidInOtherCurrency() != null) {
            String detail = Messages.CURRENCY_MOVED.of(facts.paidInOtherCurrency());
            return recordAs(row.withDetail(detail), TransferState.REFUSED);
        }
        return call(row.state() == TransferState.HELD ? row : unsent, Call.HOLD);
    }

    /** leasectl has recorded the stop as a refusal. It stays one until the release, so that a restore keeps it. */
    private TransferStep followEarlyStop(TransferRow stopped) {
        if (isRetry) {
            TransferRow unsent = stopped.withState(TransferState.UNSENT).withVerdict(null).withDetail(null);
            TransferStep step = payIfDue(unsent);
            return step.row() == null ? end(unsent, step.end()) : step;
        }
        if (facts.due() == null) {
            return endWithoutWriting(TransferState.WITHHELD);
        }
        return end(stopped.withState(TransferState.UNSENT), TransferState.DROPPED);
    }

    /** An operator who retries what the bank has refused or returned expects a corrected account. */
    private boolean isRetriedAfterBank(TransferRow row) {
        boolean isRefusedByBank = row.state() == TransferState.REFUSED && row.stamp().sentAt() != null;
        boolean hasBankDeclined = isRefusedByBank || row.state() == TransferState.RETURNED;
        return isRetry && hasBankDeclined && !row.hasVerdictOnAccount();
    }

    /**
     * Decides about a payment that the bank may have.
     *
     * @param isSafe whether the bank has said that it does not have the payment, or still remembers its key
     */
    private TransferStep repeatIfSafe(TransferRow row, boolean isSafe) {
        boolean isStillWanted = !facts.coordinator().isStopped() && facts.due() != null && !differsFromDue(row);
        if (!isSafe || !isStillWanted || row.sends() >= SENDS_MAX) {
            return recordAs(row, TransferState.UNDECIDED);
        }
        if (signOf(row.amount()) < 0) { // A restore may have marked it as begun before a Sender could refuse it.
            return refuseNegative(row);
        }
        boolean hasOtherAccount = facts.account() != null && facts.account().hasChangedSince(row);
        if (facts.paidInOtherCurrency() != null || hasOtherAccount) {
            return recordAs(row, TransferState.UNDECIDED);
        }
        return callForRepeat(row, Call.HOLD);
    }

    private TransferStep afterHold(TransferStep step, Answer answer, String reason) {
        TransferRow row = step.row();
        if (answer == Answer.CANCELLED) {
            if (step.mayBeAtBank()) {
                return recordAs(row.withDetail(reason), TransferState.UNDECIDED);
            }
            return end(row.withState(TransferState.UNSENT).withDetail(reason), TransferState.DROPPED);
        }
        if (answer == Answer.HELD) {
            TransferRow held = row.withFailures(row.failures() + 1).withDetail(reason);
            // The state HELD would claim that the bank does not have the payment.
            return step.mayBeAtBank() ? end(held, TransferState.WAITING) : recordAs(held, TransferState.HELD);
        }
        if (step.mayBeAtBank()) { // Without a lookup, the bank may have made the payment at the earlier request.
            return callForRepeat(bank.hasLookup() ? row.withStamp(facts.stamp()) : row, Call.SEND);
        }
        AccountMarks account = facts.account();
        if (account != null && !account.isAcceptedFor(row) && !account.isFirstAfterHold(row)) {
            return refuseOtherAccount(row, account);
        }
        if (row.state() == TransferState.HELD) {
            row = row.withFailures(0).withDetail(null);
        }
        if (row.hasVerdictOnAccount()) {
            row = row.withVerdict(null).withDetail(null);
        }
        TransferRow begun = row.withState(TransferState.BEGUN).withKeyedAt(bank.now()).withStamp(facts.stamp());
        return call(begun, bank.hasLookup() ? Call.FIND : Call.SEND);
    }

    private static TransferStep refuseOtherAccount(TransferRow row, AccountMarks account) {
        String detail = Messages.ACCOUNTS_COMPARED.of(
                AccountQuery.endingOf(account.approved()), AccountQuery.endingOf(account.present()));
        TransferRow refused = row.withVerdict(TransferRow.OTHER_ACCOUNT).withAccount(account.present());
        return recordAs(refused.withDetail(detail), TransferState.REFUSED);
    }

    private TransferStep afterFind(TransferStep step, Answer answer, String receipt) {
        TransferRow row = step.row();
        // A lookup that finds an earlier, returned payment says nothing about the present one.
        boolean foundReturned = facts.notices().stream()
                .anyMatch(notice -> notice.receipt().equals(receipt) && notice.payment() < row.payment());
        if (answer == Answer.OK && !foundReturned) {
            // Unless an earlier attempt has begun it, the payment is older than this record, so nothing is known of it.
            Stamp stamp = step.mayBeAtBank() ? row.stamp() : Stamp.UNKNOWN;
            return begin(row.withStamp(stamp).confirmed(receipt));
        }
        return step.mayBeAtBank() ? repeatIfSafe(row, !foundReturned) : call(row, Call.SEND);
    }

    private TransferStep afterSend(TransferStep step, Answer answer, String text) {
        if (answer == Answer.OK) {
            return begin(step.row().confirmed(text));
        }
        // The bank has refused. Without a lookup, it may have refused only the repeat of a request that it has paid.
        boolean mayBePaid = step.mayBeAtBank() && !bank.hasLookup();
        return recordAs(step.row().withDetail(text), mayBePaid ? TransferState.UNDECIDED : TransferState.REFUSED);
    }

    /** An operator's retry is older than this booking, so it must not send a payment that has just come back. */
    private TransferStep afterBooking(TransferStep step) {
        var withoutRetry = new TransferDecision(facts, bank, false);
        return withoutRetry.begin(rowAfterBooking(step));
    }

    private static TransferStep afterFailure(TransferStep step, Answer answer, String error) {
        TransferRow row = step.row().withDetail(error);
        if (answer == Answer.NEW_KEY) {
            if (step.mayBeAtBank()) { // The earlier request may still be carried out, so a new key could pay twice.
                return recordAs(row, TransferState.UNDECIDED);
            }
            row = row.withKeyNumber(row.keyNumber() + 1);
        }
        boolean mayHaveArrived = step.call() == Call.SEND && answer == Answer.ERROR;
        if (mayHaveArrived) {
            row = row.withSends(row.sends() + 1);
        } else if (row.state() == TransferState.BEGUN && !step.mayBeAtBank()) {
            row = row.withState(TransferState.UNSENT);
        }
        return end(row.withFailures(row.failures() + 1), TransferState.WAITING);
    }

    private TransferRow rowAfterReturn(TransferRow paid) {
        ReturnNotice notice = findNotice(paid);
        TransferRow next = paid.nextPayment(notice.nextState()).withDetail(nullIfEmpty(notice.reason()));
        boolean needsMatchingId = !notice.isCertain() && (paid.receipt() != null || isUpheld(paid.payment() - 1));
        if (needsMatchingId && !paid.wasPaidWithId(notice.receipt())) {
            String paidId = Objects.toString(paid.receipt(), "none");
            String detail = Messages.RETURN_OF_OTHER_ID.of(notice.receipt(), paidId, notice.reason());
            next = next.withState(TransferState.DISPUTED)
                    .withDetail(Wire.reason(detail, TransferTables.DETAIL_CHARACTERS));
        }
        if (next.state() == TransferState.DISPUTED || isUpheld(paid.payment())) {
            return next.withReceipt(paid.receipt()).withStamp(paid.stamp()); // The payment may stand.
        }
        if (facts.due() != null && signOf(facts.due()) != 0) {
            return next.withAmount(facts.due(), paid.currency());
        }
        return next;
    }

    private boolean differsFromDue(TransferRow row) {
        return new BigDecimal(facts.due()).compareTo(new BigDecimal(row.amount())) != 0;
    }

    private boolean isUpheld(int payment) {
        return ReturnNotice.isUpheld(payment, facts.notices());
    }

    private static boolean isStoppedEarly(TransferRow row) {
        return TransferRow.STOPPED.equals(row.verdict());
    }

    private static TransferStep refuseNegative(TransferRow row) {
        return recordAs(row.withDetail(Messages.AMOUNT_NEGATIVE.of()), TransferState.REFUSED);
    }

    private static int signOf(String amount) {
        return new BigDecimal(amount).signum();
    }

    private static String nullIfEmpty(String text) {
        return text.isEmpty() ? null : text;
    }
}
