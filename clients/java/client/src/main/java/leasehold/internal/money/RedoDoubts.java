package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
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
import leasehold.internal.job.books.PeriodBooks;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RedoCheck;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Finds why the redo of a period may pay the same money twice. rules/redos.txt has the rules. */
public record RedoDoubts(ReleasedTables tables) implements RedoCheck {
    /** A doubt names only this many payments, so that it fits into a report. The sealed list has all of them. */
    private static final int NAMED_MAX = 2;

    @Override
    public List<Reason> findDoubts(Connection connection, JobStore period, Plan plan) throws SQLException {
        if (plan.sealFault() != null) {
            return List.of();
        }
        List<Reason> doubts = new ArrayList<>(comparePayments(connection, period, plan));
        boolean isCorrected = new BuiltOn(connection, period).isCorrected();
        if (isCorrected && !new PeriodBooks(connection, period).reversesCorrections(plan)) {
            doubts.add(Messages.REDO_PAYS_CORRECTED.reason());
        }
        Stream.ofNullable(new PaidBefore(connection, period, plan, tables).find()).forEach(doubts::add);
        doubts.addAll(new RestoreDoubts(connection, period, plan).find(tables));
        return doubts;
    }

    @Override
    public boolean hasPaid(Connection connection, String run, String payee) throws SQLException {
        return tables.readPaid(connection, run, payee) != null;
    }

    private List<Reason> comparePayments(Connection connection, JobStore period, Plan plan) throws SQLException {
        var released = new ReleasedPeriod(connection, period, tables);
        String releasedSeal = released.readSeal();
        if (plan.seal().equals(releasedSeal)) {
            return List.of();
        }
        List<BuiltOn.LaterPeriod> later = new BuiltOn(connection, period).readLaterPeriods(plan);
        String watching = later.stream().filter(BuiltOn.LaterPeriod::hasWatched)
                .map(other -> other.store().run()).findFirst().orElse(null);
        // Without a release, nothing says what the earlier result has carried.
        if (releasedSeal == null && watching != null) {
            return List.of(Messages.REDO_PAYS_CARRIED.reason("its new amounts", watching));
        }
        boolean mayCarry = plan.outputUse() == Plan.OutputUse.WATCHED;
        if (releasedSeal == null && !(mayCarry && released.hasRecords())) {
            return List.of();
        }
        SealedRows sealed = plan.sealedRows(connection, period);
        List<Due> list = Due.readAll(connection, sealed.amounts());
        if (list.stream().anyMatch(due -> due.findFault() != null)) {
            return List.of(); // The release refuses such a list.
        }
        List<TransferBalance> balances = released.readBalances(plan, list);
        ReleasePreview preview = TransferBalance.previewOf(balances);
        Reason keptBack = mayCarry ? findKeptBack(ReleasedTables.amountsByKey(list), preview) : null;
        if (releasedSeal == null) { // The records are those of payments by hand.
            return Stream.ofNullable(keptBack).toList();
        }
        Reason moved = findMoved(balances, preview);
        if (moved == null) {
            moved = findMovedToFile(balances, preview);
        }
        Reason overpayment = moved != null ? moved : findExcess(preview);
        Reason carried;
        if (watching != null) {
            List<Payment> gaining = findGaining(balances, preview);
            carried = gaining.isEmpty() ? null : Messages.REDO_PAYS_CARRIED.reason(describe(gaining), watching);
        } else {
            carried = findCarried(released, later, preview);
        }
        return Stream.of(overpayment, carried != null ? carried : keptBack).filter(Objects::nonNull).toList();
    }

    /** Returns the unpaid payments that are higher than in the latest release. */
    private static List<Payment> findGaining(List<TransferBalance> balances, ReleasePreview preview) {
        Set<Payment> raised = balances.stream()
                .filter(balance -> balance.sealed().amount().compareTo(balance.released()) > 0)
                .map(TransferBalance::sealed)
                .collect(Collectors.toSet());
        return Stream.concat(preview.toSend().stream(), preview.stopped().stream()).filter(raised::contains).toList();
    }

    /** Finds a paid payee who has left the list while an unpaid one gets more, as when two ids are merged. */
    private static Reason findMoved(List<TransferBalance> balances, ReleasePreview preview) {
        Set<String> remaining = new HashSet<>();
        for (TransferBalance balance : balances) {
            if (balance.sealed().amount().signum() > 0) {
                remaining.add(balance.sealed().payee());
            }
        }
        List<Payment> dropped =
                preview.overpaid().stream().filter(payment -> !remaining.contains(payment.payee())).toList();
        List<Payment> gaining = findGaining(balances, preview);
        if (dropped.isEmpty() || gaining.isEmpty()) {
            return null;
        }
        return Messages.REDO_OVERPAYS.reason(describe(gaining), describe(dropped));
    }

    /** A Sender would refuse an amount that may have been paid in another currency, but an export asks no Sender. */
    private static Reason findMovedToFile(List<TransferBalance> balances, ReleasePreview preview) {
        List<Payment> raised = balances.stream().filter(TransferBalance::waitsForFile)
                .filter(balance -> balance.sealed().amount().compareTo(balance.first().max(BigDecimal.ZERO)) > 0)
                .map(TransferBalance::sealed).toList();
        List<Payment> gaining = withPayeeIn(raised, preview.overpaid());
        if (gaining.isEmpty()) {
            return null;
        }
        return Messages.REDO_OVERPAYS.reason(describe(gaining), describe(withPayeeIn(preview.overpaid(), gaining)));
    }

    private static List<Payment> withPayeeIn(List<Payment> payments, List<Payment> others) {
        Set<String> payees = others.stream().map(Payment::payee).collect(Collectors.toSet());
        return payments.stream().filter(payment -> payees.contains(payment.payee())).toList();
    }

    /** Finds a currency in which paying the new payees would bring the payments above the sealed total. */
    private static Reason findExcess(ReleasePreview preview) {
        for (String currency : preview.added().stream().map(Payment::currency).distinct().toList()) {
            List<Payment> overpaid = inCurrency(preview.overpaid(), currency);
            if (totalOf(overpaid).compareTo(totalOf(inCurrency(preview.underpaid(), currency))) > 0) {
                List<Payment> added = inCurrency(preview.added(), currency);
                return Messages.REDO_OVERPAYS.reason(describe(added), describe(overpaid));
            }
        }
        return null;
    }

    /** Finds a payee who was released with 0, and whom a later period has paid that may have read that row. */
    private Reason findCarried(ReleasedPeriod released, List<BuiltOn.LaterPeriod> later, ReleasePreview preview)
            throws SQLException {
        List<Payment> candidates = releasedWithSign(released, 0, preview.added());
        if (candidates.isEmpty()) {
            return null;
        }
        for (BuiltOn.LaterPeriod period : later) {
            var other = new ReleasedPeriod(released.connection(), period.store(), tables);
            List<Payment> carried = releasedWithSign(other, 1, candidates);
            if (!carried.isEmpty()) {
                return Messages.REDO_PAYS_CARRIED.reason(describe(carried), period.store().run());
            }
        }
        return null;
    }

    /** Finds a paid payee who is now sealed with 0, which is how a job leaves an amount to its next period. */
    private static Reason findKeptBack(Map<String, BigDecimal> amounts, ReleasePreview preview) {
        List<Payment> paid = withSign(amounts, 0, preview.overpaid());
        return paid.isEmpty() ? null : Messages.REDO_CARRIES_PAID.reason(describe(paid));
    }

    private static List<Payment> releasedWithSign(ReleasedPeriod period, int sign, List<Payment> payments)
            throws SQLException {
        return payments.isEmpty() ? payments : withSign(period.readAmounts(), sign, payments);
    }

    /** Selects the payments whose payees have an amount with that sign. */
    private static List<Payment> withSign(Map<String, BigDecimal> amounts, int sign, List<Payment> payments) {
        return payments.stream().filter(payment -> {
            BigDecimal amount = amounts.get(TransferNames.Name.parse(payment.reference()).key());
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
    static String describe(List<Payment> payments) {
        String named = payments.stream().sorted(Comparator.comparing(Payment::amount).reversed()).limit(NAMED_MAX)
                .map(RedoDoubts::describe).collect(Collectors.joining(", "));
        return payments.size() > NAMED_MAX ? named + " and " + (payments.size() - NAMED_MAX) + " more" : named;
    }

    private static String describe(Payment payment) {
        String currency = payment.currency() == null ? "" : " " + payment.currency();
        return payment.amount().toPlainString() + currency + " to '" + payment.payee() + "'";
    }
}
