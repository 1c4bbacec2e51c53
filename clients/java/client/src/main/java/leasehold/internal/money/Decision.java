package leasehold.internal.money;

import java.math.BigDecimal;
import java.util.Comparator;
import java.util.List;
import leasehold.internal.money.TransferState.Bank;
import leasehold.internal.money.TransferState.Verdict;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/**
 * What a Sender does next with a transfer, given these facts. Nothing here has an effect.
 * tests/clients/rules/transfers.txt has the rules.
 *
 * @param due null if the period is closed, or is being redone and has not been released again
 * @param isRetry whether an operator has asked for this attempt
 * @param keysLastS 0 if the bank's memory of keys is unknown
 * @param now seconds on the database's clock, if {@code keysLastS} needs them
 * @param paidOtherwise what the payee may have got in another currency, and is no longer due
 */
record Decision(String due, String currency, boolean isInOutbox, boolean isRetry, boolean hasFind, long keysLastS,
        Long now, List<Notice> notices, String paidOtherwise) {
    /** Under one key, with an unknown result. With the delays, that takes an hour and a half. */
    private static final int SENDS_MAX = 25;

    enum Call { HOLD, FIND, SEND, RECORD, RETURNED }

    /** Of a call, beside a receipt or a reason. NONE: find has found nothing. */
    enum Answer { OK, NONE, HELD, CANCELLED, REFUSED, UNAVAILABLE, ERROR }

    /**
     * It has a call of the application's, or else the state in which the attempt ends.
     *
     * @param row what the record must say first, or null to leave it. RECORD and RETURNED commit {@code booked} instead
     * @param wasOpen whether the bank may have had this payment before the attempt
     */
    record Step(TransferRow row, Call call, TransferState end, boolean wasOpen) {
        boolean books() {
            return call == Call.RECORD || call == Call.RETURNED;
        }
    }

    Step begin(TransferRow stored) {
        Notice notice = noticeOf(stored);
        TransferRow row = notice == null || stored.state().bank == Bank.YES ? stored // otherwise the bank did have it
                : stored.confirmed(notice.receipt().isEmpty() ? null : notice.receipt());
        if (row.state() == TransferState.CONFIRMED) {
            return call(row, Call.RECORD, false);
        }
        if (row.state() == TransferState.SENT) {
            return notice != null ? call(row, Call.RETURNED, false) : !differs(row) ? end(row, TransferState.SENT)
                    : end(row.noting(Say.OTHER_AMOUNT_DUE.of(row.amount(), due)), TransferState.DIFFERS);
        }
        if (row.state() == TransferState.DISPUTED) {
            return end(row, TransferState.DISPUTED);
        }
        if (!isInOutbox) {
            return end(null, row.state() == TransferState.HELD ? TransferState.HELD : TransferState.FAILED);
        }
        if (row.state().bank == Bank.NO) {
            return open(row);
        }
        TransferRow begun = row.in(TransferState.BEGUN);
        return hasFind ? call(begun, Call.FIND, true) : repeat(begun, isKeyKnown(row));
    }

    /** {@code text} is the call's receipt, or its reason. */
    Step after(Step step, Answer answer, String text) {
        TransferRow row = step.row;
        if (answer == Answer.ERROR || answer == Answer.UNAVAILABLE) {
            boolean isUnknown = step.call == Call.SEND && answer == Answer.ERROR;
            boolean isUnsent = row.state() == TransferState.BEGUN && !step.wasOpen && !isUnknown;
            row = row.counted(row.keyNumber(), row.sends() + (isUnknown ? 1 : 0), row.failures() + 1).noting(text);
            return end(isUnsent ? row.in(TransferState.UNSENT) : row, TransferState.WAITING);
        }
        if (step.call == Call.HOLD) {
            return afterHold(row, answer, text, step.wasOpen);
        }
        if (step.books()) {
            return new Decision(due, currency, isInOutbox, false, hasFind, keysLastS, now, notices, paidOtherwise)
                    .begin(booked(step));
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
        Notice notice = noticeOf(row);
        boolean isOther = !notice.isCertain() && row.receipt() != null && !row.isNamedBy(notice.receipt());
        String detail = !isOther ? notice.reason()
                : Wire.reason(Say.RETURN_OF_OTHER_ID.of(notice.receipt(), row.receipt(), notice.reason()), 1000);
        boolean mayStand = isOther || notice.sequel() == TransferState.DISPUTED;
        return new TransferRow(mayStand ? TransferState.DISPUTED : notice.sequel(),
                !mayStand && due != null && signOf(due) != 0 ? due : row.amount(), row.fence(), 0, 0, 0,
                mayStand ? row.receipt() : null, detail.isEmpty() ? null : detail, row.generation(), row.currency(),
                row.payment() + 1, null, notice.sequel() == TransferState.CONFIRMED ? Verdict.PAID_ELSEWHERE : null);
    }

    /** A payment's keys share its reference. So if it has had several, a notice may be about one that was refused. */
    Notice noticeOf(TransferRow row) {
        boolean isPlain = row.verdict() != Verdict.PAID_ELSEWHERE
                && (row.keyNumber() == 0 || row.state().bank == Bank.YES && row.receipt() == null);
        return notices.stream().filter(one -> one.payment() == row.payment())
                .filter(one -> one.isCertain() || isPlain || row.isNamedBy(one.receipt()))
                .min(Comparator.comparing(one -> !one.isCertain())).orElse(null);
    }

    /** The bank certainly does not have the payment. */
    private Step open(TransferRow last) {
        if (last.state() == TransferState.RETURNED && !isRetry) {
            return end(last, TransferState.RETURNED);
        }
        if (due == null || signOf(due) == 0) {
            return end(null, due == null ? TransferState.WITHHELD : TransferState.SENT);
        }
        TransferRow row = last.owing(due, currency);
        if (signOf(due) < 0) {
            return list(row.noting(Say.AMOUNT_NEGATIVE.of()), TransferState.REFUSED);
        }
        if (last.state() == TransferState.REFUSED && signOf(last.amount()) > 0 && !isRetry) {
            return end(row, TransferState.REFUSED); // the payee may have been paid by other means
        }
        if (row.state() == TransferState.REFUSED || row.state() == TransferState.DENIED) {
            row = row.counted(row.keyNumber() + 1, 0, 0); // a bank would replay its stored answer
        }
        if (paidOtherwise != null) {
            String detail = Say.OTHER_AMOUNT_DUE.of(paidOtherwise, row.describeAmount());
            return end(row.in(TransferState.UNSENT).noting(detail), TransferState.DIFFERS);
        }
        return call(row.state() == TransferState.HELD ? row : row.in(TransferState.UNSENT), Call.HOLD, false);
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
        if (!isSafe || due == null || differs(row) || row.sends() >= SENDS_MAX) {
            return list(row, TransferState.UNDECIDED);
        }
        if (signOf(row.amount()) <= 0) { // a restore marks each transfer as begun, also one that was refused for this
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
        return new Step(row, call, null, wasOpen);
    }

    private static Step end(TransferRow row, TransferState state) {
        return new Step(row, null, state, false);
    }

    private static Step list(TransferRow row, TransferState state) {
        return end(row.in(state), state);
    }
}
