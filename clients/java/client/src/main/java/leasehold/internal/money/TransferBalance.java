package leasehold.internal.money;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import leasehold.ReleasePreview;
import leasehold.SealedList.Payment;

/**
 * How one transfer stands against a seal. An amount that is missing is 0. rules/redos.txt has the rules.
 *
 * @param released the amount in the latest release
 * @param recorded the amount that was sent, or was last tried
 * @param first the amount in the first list that a redo has replaced, or is about to replace
 * @param waitsForFile whether an export will pay the sealed amount, without asking a Sender again
 */
record TransferBalance(Payment sealed, BigDecimal released, TransferState state, BigDecimal recorded,
        BigDecimal first, boolean waitsForFile) {
    static ReleasePreview previewOf(List<TransferBalance> balances) {
        Map<String, List<TransferBalance>> paidTo = balances.stream().filter(TransferBalance::mayBePaid)
                .collect(Collectors.groupingBy(balance -> balance.sealed.payee()));
        var preview = new ReleasePreview(new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>(),
                new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        for (TransferBalance balance : balances) {
            balance.addTo(preview, paidTo.getOrDefault(balance.sealed.payee(), List.of()));
        }
        return preview;
    }

    private void addTo(ReleasePreview preview, List<TransferBalance> paidToPayee) {
        BigDecimal due = sealed.amount().max(BigDecimal.ZERO);
        if (mayBePaid()) {
            BigDecimal received = recorded.max(BigDecimal.ZERO);
            add(state.bank == TransferState.Bank.YES ? preview.paid() : preview.perhapsPaid(), received);
            add(preview.overpaid(), received.subtract(due));
            add(preview.underpaid(), due.subtract(received));
        } else if (isRefusedAfter(paidToPayee)) {
            add(preview.underpaid(), due);
        } else if (isStopped()) {
            add(preview.stopped(), due);
        } else {
            add(preview.toSend(), due);
            if (released.signum() <= 0) {
                add(preview.added(), due);
            }
        }
    }

    private boolean mayBePaid() {
        return state.bank != TransferState.Bank.NO;
    }

    private Owed owed() {
        return new Owed(first, sealed.amount());
    }

    /** Tells whether a Sender refuses it, because it may include money that the payee has got in another currency. */
    private boolean isRefusedAfter(List<TransferBalance> paid) {
        return !waitsForFile && paid.stream().anyMatch(one -> Owed.mayHaveMoved(one.recorded, one.owed(), owed()));
    }

    /** Tells whether only an operator's retry sends the transfer. */
    private boolean isStopped() {
        // A negative amount is recorded as refused too, but the bank has never seen it.
        boolean isRefusedByBank = state == TransferState.REFUSED && recorded.signum() >= 0;
        return isRefusedByBank || state == TransferState.RETURNED;
    }

    private void add(List<Payment> payments, BigDecimal amount) {
        if (amount.signum() > 0) {
            payments.add(new Payment(sealed.reference(), sealed.payee(), amount, sealed.currency()));
        }
    }
}
