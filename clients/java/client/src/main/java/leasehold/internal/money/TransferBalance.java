package leasehold.internal.money;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import leasehold.ReleasePreview;
import leasehold.SealedList.Payment;

/**
 * How one transfer stands against a seal. An amount that is missing is 0. rules/redos.txt has the rules.
 *
 * @param released the amount in the latest release
 * @param recorded the amount that was sent, or was last tried
 */
record TransferBalance(Payment sealed, BigDecimal released, TransferState state, BigDecimal recorded) {
    static ReleasePreview previewOf(List<TransferBalance> standings) {
        // A Sender pays such a payee nothing in another currency either.
        Set<String> differingPayees = standings.stream().filter(TransferBalance::differs)
                .map(standing -> standing.sealed.payee()).collect(Collectors.toSet());
        var preview = new ReleasePreview(new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>(),
                new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        for (TransferBalance standing : standings) {
            standing.addTo(preview, differingPayees);
        }
        return preview;
    }

    private void addTo(ReleasePreview preview, Set<String> differingPayees) {
        BigDecimal due = sealed.amount().max(BigDecimal.ZERO);
        if (mayBePaid()) {
            BigDecimal received = recorded.max(BigDecimal.ZERO);
            add(state.bank == TransferState.Bank.YES ? preview.paid() : preview.perhapsPaid(), received);
            add(preview.overpaid(), received.subtract(due));
            add(preview.underpaid(), due.subtract(received));
        } else if (differingPayees.contains(sealed.payee())) {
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

    private boolean differs() {
        return mayBePaid() && recorded.compareTo(sealed.amount()) != 0;
    }

    /** A negative amount is recorded as refused, but the bank has never seen it. */
    private boolean isStopped() {
        return state == TransferState.RETURNED || state == TransferState.REFUSED && recorded.signum() >= 0;
    }

    private void add(List<Payment> payments, BigDecimal amount) {
        if (amount.signum() > 0) {
            payments.add(new Payment(sealed.reference(), sealed.payee(), amount, sealed.currency()));
        }
    }
}
