package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.ReleasePreview;
import leasehold.SealedList.Payment;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RedoCheck;
import leasehold.internal.text.Say;

/** Finds why the redo of a released period may pay the same money twice. rules/redos.txt has the rules. */
public record RedoDoubts(ReleasedTables tables) implements RedoCheck {
    /** A doubt must fit into a report. The sealed list has all payees. */
    private static final int NAMED_MAX = 2;

    @Override
    public List<String> findDoubts(Connection connection, JobStore period, Plan plan) throws SQLException {
        var released = new ReleasedPeriod(connection, period.table(), tables, period.run());
        String releasedSeal = released.readSeal();
        if (plan.sealFault() != null || releasedSeal == null || releasedSeal.equals(plan.seal())) {
            return List.of();
        }
        SealedRows sealed = plan.sealed(connection, period.run(), period.run().split("/", 3)[2]);
        Query amounts = sealed.amounts();
        List<List<String>> rows = Dialect.query(connection, amounts.sql(), amounts.parameters());
        if (rows.stream().anyMatch(row -> SealFaults.describe(row.get(0), 1, row.get(1)) != null)) {
            return List.of(); // The release refuses such a list.
        }
        List<TransferBalance> standings = released.readStandings(plan, rows);
        ReleasePreview preview = TransferBalance.previewOf(standings);
        String moved = findMoved(standings, preview);
        String overpayment = moved != null ? moved : findExcess(preview);
        return Stream.of(overpayment, findCarried(released, sealed, preview)).filter(Objects::nonNull).toList();
    }

    /** A paid payee has left the list, and an unpaid one gets more than before, as when two ids are merged. */
    private static String findMoved(List<TransferBalance> standings, ReleasePreview preview) {
        Set<String> remaining = new HashSet<>();
        Set<Payment> raised = new HashSet<>();
        for (TransferBalance standing : standings) {
            if (standing.sealed().amount().signum() > 0) {
                remaining.add(standing.sealed().payee());
            }
            if (standing.sealed().amount().compareTo(standing.released()) > 0) {
                raised.add(standing.sealed());
            }
        }
        List<Payment> dropped =
                preview.overpaid().stream().filter(payment -> !remaining.contains(payment.payee())).toList();
        List<Payment> gaining =
                Stream.concat(preview.toSend().stream(), preview.stopped().stream()).filter(raised::contains).toList();
        if (dropped.isEmpty() || gaining.isEmpty()) {
            return null;
        }
        return Say.REDO_OVERPAYS.of(describe(gaining), describe(dropped));
    }

    /** With a new payee's money, more than the sealed total of a currency would have left. */
    private static String findExcess(ReleasePreview preview) {
        for (String currency : preview.added().stream().map(Payment::currency).distinct().toList()) {
            List<Payment> overpaid = inCurrency(preview.overpaid(), currency);
            if (totalOf(overpaid).compareTo(totalOf(inCurrency(preview.underpaid(), currency))) > 0) {
                return Say.REDO_OVERPAYS.of(describe(inCurrency(preview.added(), currency)), describe(overpaid));
            }
        }
        return null;
    }

    /**
     * A payee was released with 0, and a later period that may have carried the amount has paid that payee. A seller
     * without sales has 0 too. So it takes a sign of carrying: a condition in the sealed amount, such as a minimum, or
     * a later period that is redone with this one.
     */
    private static String findCarried(ReleasedPeriod released, SealedRows sealed, ReleasePreview preview)
            throws SQLException {
        List<Payment> candidates = withSignIn(released, 0, preview.added());
        if (candidates.isEmpty()) {
            return null;
        }
        for (ReleasedPeriod later : released.readLater()) {
            if (sealed.hasCondition() || later.isRedone()) {
                List<Payment> carried = withSignIn(later, 1, candidates);
                if (!carried.isEmpty()) {
                    return Say.REDO_PAYS_CARRIED.of(describe(carried), later.run());
                }
            }
        }
        return null;
    }

    /** The payments for whose payees the period has released an amount with that sign. */
    private static List<Payment> withSignIn(ReleasedPeriod period, int sign, List<Payment> payments)
            throws SQLException {
        Map<String, BigDecimal> amounts = payments.isEmpty() ? Map.of() : period.readAmounts();
        return payments.stream().filter(payment -> {
            BigDecimal amount = amounts.get(payment.reference().split("/", 4)[3]);
            return amount != null && amount.signum() == sign;
        }).toList();
    }

    private static List<Payment> inCurrency(List<Payment> payments, String currency) {
        return payments.stream().filter(payment -> Objects.equals(payment.currency(), currency)).toList();
    }

    private static BigDecimal totalOf(List<Payment> payments) {
        return payments.stream().map(Payment::amount).reduce(BigDecimal.ZERO, BigDecimal::add);
    }

    /** Names the largest payments, as in: 5000 KRW to '7', 80 KRW to '1' and 3 more. */
    private static String describe(List<Payment> payments) {
        String named = payments.stream().sorted(Comparator.comparing(Payment::amount).reversed()).limit(NAMED_MAX)
                .map(RedoDoubts::describe).collect(Collectors.joining(", "));
        return payments.size() > NAMED_MAX ? named + " and " + (payments.size() - NAMED_MAX) + " more" : named;
    }

    private static String describe(Payment payment) {
        String currency = payment.currency() == null ? "" : " " + payment.currency();
        return payment.amount().toPlainString() + currency + " to '" + payment.payee() + "'";
    }
}
