package leasehold.internal.money;

import java.math.BigDecimal;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import leasehold.internal.link.Wire;
import leasehold.internal.money.TransferState.Bank;
import leasehold.internal.money.TransferState.Verdict;
import leasehold.internal.text.Say;

/**
 * What a Sender does next with a transfer, given these facts. Nothing here has an effect.
 * tests/clients/rules/transfers.txt has the rules.
 *
 * @param due null if the period is closed, or is being redone and has not been released again
 * @param isRetry whether an operator has asked for a payment since the record was last written
 * @param keysLastS 0 if the bank's memory of keys is unknown
 * @param now seconds on the database's clock, if a lookup or {@code keysLastS} needs them
 * @param paidOtherwise what the payee may have got in another currency, and is no longer due
 */
record TransferDecision(String due, String currency, boolean isInOutbox, boolean isRetry, boolean hasFind, long keysLastS,
        Long now, List<ReturnNotice> notices, String paidOtherwise, CoordinatorRecord remembered) {
    static final Step ENQUEUE_AGAIN = end(null, TransferState.WAITING);
    /** Under one key, with an unknown result. With the delays, that takes an hour and a half. */
    static final int SENDS_MAX = 25;

    enum Call { HOLD, FIND, SEND, RECORD, RETURNED }

    /**
     * Of a call, beside a receipt or a reason. NONE: find has found nothing. NEW_KEY: the bank is unavailable, and
     * would repeat that answer under this key.
     */
    enum Answer { OK, NONE, HELD, CANCELLED, REFUSED, UNAVAILABLE, NEW_KEY, ERROR }

    /**
     * It has a call of the application's, or else the state in which the attempt ends.
     *
     * @param row what the record must say first, or null to leave it. RECORD and RETURNED commit {@code booked} instead
     * @param wasOpen whether the bank may have had this payment before the attempt
     * @param difference what is due less what was paid, if the transfer is listed for that
     */
    record Step(TransferRow row, Call call, TransferState end, boolean wasOpen, String difference) {
        boolean books() {
            return call == Call.RECORD || call == Call.RETURNED;
        }
    }

    Step begin(TransferRow stored) {
        boolean isOurs = due != null || signOf(stored.amount()) != 0;
        if (remembered.isReopened() && !isInOutbox && isOurs) {
            return ENQUEUE_AGAIN;
        }
        ReturnNotice notice = noticeOf(stored);
        TransferRow row = notice == null || stored.state().bank == Bank.YES ? stored // otherwise the bank did have it
                : stored.confirmed(notice.receipt().isEmpty() ? null : notice.receipt());
        if (row.state() == TransferState.CONFIRMED) {
            return call(row, Call.RECORD, false);
        }
        if (row.state() == TransferState.SENT) {
            return notice != null ? call(row, Call.RETURNED, false) : compareSent(row);
        }
        if (row.state() == TransferState.DISPUTED) {
            return end(row, TransferState.DISPUTED);
        }
        if (!isInOutbox) {
            return end(null, TransferState.FAILED);
        }
        if (row.state().bank == Bank.NO) {
            return open(row);
        }
        if (signOf(row.amount()) == 0) { // A restore has lost the amount, so nothing could be booked.
            return list(row, TransferState.UNDECIDED);
        }
        TransferRow begun = row.in(TransferState.BEGUN);
        return hasFind ? call(begun, Call.FIND, true) : repeat(begun, isKeyKnown(row));
    }

    /** {@code text} is the call's receipt, or its reason. */
    Step after(Step step, Answer answer, String text) {
        TransferRow row = step.row;
        if (answer == Answer.NEW_KEY) {
            if (step.wasOpen) { // The earlier request may still be carried out, and this key would never be.
                return list(row.noting(text), TransferState.UNDECIDED);
            }
            row = row.counted(row.keyNumber() + 1, row.sends(), row.failures());
        }
        if (answer == Answer.ERROR || answer == Answer.UNAVAILABLE || answer == Answer.NEW_KEY) {
            boolean isUnknown = step.call == Call.SEND && answer == Answer.ERROR;
            boolean isUnsent = row.state() == TransferState.BEGUN && !step.wasOpen && !isUnknown;
            row = row.counted(row.keyNumber(), row.sends() + (isUnknown ? 1 : 0), row.failures() + 1).noting(text);
            return end(isUnsent ? row.in(TransferState.UNSENT) : row, TransferState.WAITING);
        }
        if (step.call == Call.HOLD) {
            return afterHold(row, answer, text, step.wasOpen);
        }
        if (step.books()) {
            return new TransferDecision(due, currency, isInOutbox, false, hasFind, keysLastS, now, notices, paidOtherwise,
                    remembered).begin(booked(step));
        }
        if (answer == Answer.REFUSED) { // without a lookup, only the bank's replay of a first refusal would be proof
            return list(row.noting(text), step.wasOpen && !hasFind ? TransferState.UNDECIDED : TransferState.REFUSED);
        }
        boolean isReturned = step.call == Call.FIND
                && notices.stream().anyMatch(one -> one.receipt().equals(text) && one.payment() < step.row.payment());
        if (answer == Answer.OK && !isReturned) {
            return begin(row.confirmed(text));
        }
        return step.wasOpen ? repeat(row, !isReturned) : call(row, Call.SEND, false);
    }

    /** The record that commits with the application's own write. */
    TransferRow booked(Step step) {
        TransferRow row = step.row;
        if (step.call == Call.RECORD) {
            return row.in(TransferState.SENT).noting(null);
        }
        ReturnNotice notice = noticeOf(row);
        Verdict verdict = notice.sequel() == TransferState.CONFIRMED ? Verdict.PAID_ELSEWHERE : null;
        String reason = notice.reason().isEmpty() ? null : notice.reason();
        var following = new TransferRow(notice.sequel(), row.amount(), row.fence(), 0, 0, 0, null, reason,
                row.generation(), row.currency(), row.payment() + 1, null, verdict);
        boolean needsItsId = row.receipt() != null || ReturnNotice.isUpheld(row.payment() - 1, notices);
        if (!notice.isCertain() && needsItsId && !row.isNamedBy(notice.receipt())) {
            String paidId = Objects.toString(row.receipt(), "none");
            String detail = Say.RETURN_OF_OTHER_ID.of(notice.receipt(), paidId, notice.reason());
            following = following.in(TransferState.DISPUTED).noting(Wire.reason(detail, 1000));
        }
        if (following.state() == TransferState.DISPUTED || ReturnNotice.isUpheld(row.payment(), notices)) {
            following = following.withReceipt(row.receipt()); // The payment may stand.
        } else if (due != null && signOf(due) != 0) {
            following = following.owing(due, row.currency());
        }
        return remembered.complete(following);
    }

    /**
     * The notice that applies to the record's present payment, or null. A payment's keys share its reference. So if it
     * has had several, a notice may be about one that was refused, and does not prove that the bank has had it.
     */
    ReturnNotice noticeOf(TransferRow row) {
        List<ReturnNotice> own = notices.stream()
                .filter(one -> one.payment() == row.payment() && one.sequel() != TransferState.SENT).toList();
        boolean isByBank = row.verdict() != Verdict.PAID_ELSEWHERE || ReturnNotice.isUpheld(row.payment() - 1, notices);
        boolean takesAny = isByBank && (row.keyNumber() == 0 || row.state().bank == Bank.YES);
        return own.stream().filter(ReturnNotice::isCertain).findFirst()
                .or(() -> own.stream().filter(one -> row.isNamedBy(one.receipt())).findFirst())
                .orElse(takesAny && !own.isEmpty() ? own.get(0) : null);
    }

    /** The bank certainly does not have the payment. */
    private Step open(TransferRow last) {
        if (last.state() == TransferState.RETURNED && !isRetry) {
            return end(last, TransferState.RETURNED);
        }
        if (due == null) {
            return end(null, TransferState.WITHHELD);
        }
        if (signOf(due) == 0) {
            return listDifference(last, "0").orElse(end(null, TransferState.SENT));
        }
        TransferRow row = last.owing(due, currency).withReceipt(null);
        boolean needsRetry = last.state() == TransferState.REFUSED
                && (signOf(last.amount()) >= 0 || remembered.isStopped());
        if (needsRetry && !isRetry) { // The payee may have been paid by other means.
            return end(signOf(due) > 0 ? row : last, TransferState.REFUSED);
        }
        if (signOf(due) < 0) {
            return list(row.noting(Say.AMOUNT_NEGATIVE.of()), TransferState.REFUSED);
        }
        if (row.state() == TransferState.REFUSED || row.state() == TransferState.DENIED) {
            row = row.counted(row.keyNumber() + 1, 0, 0); // a bank would replay its stored answer
        }
        TransferRow unsent = row.in(TransferState.UNSENT);
        if (paidOtherwise != null || remembered.isStopped() && remembered.booked() != null) {
            return listDifference(unsent, "0").orElse(end(unsent, TransferState.DROPPED));
        }
        if (remembered.isStopped()) {
            return end(unsent.noting(Say.TRANSFER_STOPPED.of()), TransferState.DROPPED);
        }
        return call(row.state() == TransferState.HELD ? row : unsent, Call.HOLD, false);
    }

    /** A release enqueues a sent transfer only with a detail or another amount, so a booked difference keeps one. */
    private Step compareSent(TransferRow row) {
        if (due == null) {
            return end(row, TransferState.SENT);
        }
        String detail = differs(row) ? Say.OTHER_AMOUNT_DUE.of(row.amount(), due) : null;
        return listDifference(row, row.amount()).orElse(end(row.noting(detail), TransferState.SENT));
    }

    /** Empty if the payment and what an operator has booked for later periods add up to what is due. */
    private Optional<Step> listDifference(TransferRow row, String paid) {
        BigDecimal difference = new BigDecimal(due).subtract(new BigDecimal(paid));
        String booked = remembered.booked();
        if (booked == null && row.detail() != null && (row.state() == TransferState.SENT || difference.signum() != 0)) {
            booked = CoordinatorRecord.UNKNOWN; // It may have been listed and dismissed in an earlier installation.
        }
        String whole = difference.toPlainString();
        String detail = paidOtherwise == null ? Say.OTHER_AMOUNT_DUE.of(paid, due)
                : Say.OTHER_AMOUNT_DUE.of(paidOtherwise, row.describeAmount());
        if (CoordinatorRecord.UNKNOWN.equals(booked)) {
            detail = Say.DIFFERENCE_PERHAPS_BOOKED.of(detail, whole);
        } else {
            BigDecimal left = difference.subtract(new BigDecimal(Objects.toString(booked, "0")));
            if (left.signum() == 0) {
                return Optional.empty();
            }
            if (booked != null) {
                detail = Say.DIFFERENCE_PARTLY_BOOKED.of(detail, whole, booked, left.toPlainString());
            }
        }
        return Optional.of(new Step(row.noting(detail), null, TransferState.DIFFERS, false, whole));
    }

    private Step afterHold(TransferRow row, Answer answer, String reason, boolean wasOpen) {
        if (answer == Answer.CANCELLED) {
            return wasOpen ? list(row.noting(reason), TransferState.UNDECIDED)
                    : end(row.in(TransferState.UNSENT).noting(reason), TransferState.DROPPED);
        }
        if (answer == Answer.HELD) { // `held` would say that the bank does not have it
            TransferRow held = row.counted(row.keyNumber(), row.sends(), row.failures() + 1).noting(reason);
            return wasOpen ? end(held, TransferState.WAITING) : list(held, TransferState.HELD);
        }
        if (wasOpen) {
            return call(row, Call.SEND, true);
        }
        TransferRow free = row.state() != TransferState.HELD ? row
                : row.counted(row.keyNumber(), row.sends(), 0).noting(null);
        return call(free.in(TransferState.BEGUN).keyed(now), hasFind ? Call.FIND : Call.SEND, false);
    }

    /** The bank may have the payment. {@code isSafe}: it has said that it does not, or it remembers the key. */
    private Step repeat(TransferRow row, boolean isSafe) {
        if (!isSafe || remembered.isStopped() || due == null || differs(row) || row.sends() >= SENDS_MAX) {
            return list(row, TransferState.UNDECIDED);
        }
        if (signOf(row.amount()) < 0) { // A restore may have marked it as begun before a Sender could refuse it.
            return list(row.noting(Say.AMOUNT_NEGATIVE.of()), TransferState.REFUSED);
        }
        return paidOtherwise != null ? list(row, TransferState.UNDECIDED) : call(row, Call.HOLD, true);
    }

    /** Half of the time is the margin for slow calls and for the bank's clock. */
    private boolean isKeyKnown(TransferRow row) {
        return now != null && row.keyedAt() != null && now >= row.keyedAt() && now - row.keyedAt() < keysLastS / 2;
    }

    private boolean differs(TransferRow row) {
        return due != null && new BigDecimal(due).compareTo(new BigDecimal(row.amount())) != 0;
    }

    private static int signOf(String amount) {
        return new BigDecimal(amount).signum();
    }

    private static Step call(TransferRow row, Call call, boolean wasOpen) {
        return new Step(row, call, null, wasOpen, null);
    }

    private static Step end(TransferRow row, TransferState state) {
        return new Step(row, null, state, false, null);
    }

    private static Step list(TransferRow row, TransferState state) {
        return end(row.in(state), state);
    }
}
