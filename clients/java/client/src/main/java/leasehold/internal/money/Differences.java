package leasehold.internal.money;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import leasehold.internal.basis.Digests;
import leasehold.internal.basis.Query;
import leasehold.internal.job.books.StatementChain;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PayeeRange;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.StatementTable;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Reports the periods that have paid other amounts than are due. {@code leasectl books differences} shows and books
 * them. A difference is stored nowhere. Whoever may have caused one asks for a comparison in a {@link ComparisonRow},
 * and the release's next call makes it.
 *
 * @param reporter reports on the periods of the sealed job, and not on those of the release
 */
public record Differences(JobStore sealedJob, ReleasedTables tables, Reporter reporter) {
    private static final int DIGEST_CHARACTERS = 8;

    public void report() {
        for (ComparisonRow row : sealedJob.query(connection -> ComparisonRow.readOpen(connection, sealedJob))) {
            String listed = sealedJob.query(connection -> {
                Query differences = queryOf(connection, row.period(), false);
                return differences == null ? null : differences.read(connection);
            });
            if (listed == null) {
                continue; // The period is being redone, and its next release asks again.
            }
            ComparisonRow compared = reportPeriod(row, listed);
            if (!compared.equals(row)) {
                sealedJob.transactUnleased(connection -> compared.write(connection, sealedJob));
            }
        }
    }

    /** Describes whom a period's statement would pay without deducting an earlier overpayment, or returns null. */
    Reason findDebtors(Connection connection, JobStore period) throws SQLException {
        BookTables books = period.hooks().bookTables();
        List<Query> debts = new ArrayList<>(List.of(books.entries().openDebts(connection, sealedJob.run())));
        var chain = new StatementChain(connection, period);
        Query later = chain.laterDebtors(connection, period.periodName(), PayeeRange.ALL);
        if (later != null) {
            debts.add(later);
        }
        for (ComparisonRow row : ComparisonRow.readOpen(connection, sealedJob)) {
            Query overpaid = queryOf(connection, row.period(), true);
            if (overpaid != null) {
                debts.add(overpaid);
            }
        }
        for (Query payees : debts) {
            StatementTable.Payees debtors = books.statements().findPaid(connection, period.run(), payees);
            if (debtors.count() > 0) {
                return Messages.PAYS_DEBTOR.reason(debtors.first(), debtors.count() - 1);
            }
        }
        return null;
    }

    /** {@code listed} is the digest of the differences, which begins with their number. */
    private ComparisonRow reportPeriod(ComparisonRow row, String listed) {
        long count = Long.parseLong(listed.split(" ")[0]);
        String digest = Digests.hash(listed).substring(0, DIGEST_CHARACTERS);
        boolean hasDismissal = row.dismissed() != null;
        // The earlier dismissal is part of the text, so that the answer to an older report of this list does not count.
        String listName = hasDismissal ? digest + " after " + row.dismissed() : digest;
        Reason finding = Messages.DIFFERENCES.reason(count, listName);
        // After a dismissal, the application's own corrections are outdated by any other list, also by an empty one.
        boolean isAnswered = hasDismissal ? digest.equals(row.dismissed()) : count == 0;
        if (isAnswered) {
            if (row.isReported()) {
                reporter.takeBack(row.period(), finding);
            }
            return row.asSettled(row.dismissed());
        }
        if (!reporter.reportChange(row.period(), finding).has("dismissed_by")) {
            return row.asReported();
        }
        return row.asSettled(count == 0 ? null : digest);
    }

    /** Returns a query for the period's differences, or null unless its present seal is released. */
    private Query queryOf(Connection connection, String periodName, boolean onlyOverpaid) throws SQLException {
        JobStore period = sealedJob.ofPeriod(periodName);
        String seal = Plan.of(period.readPeriod(connection)).seal();
        if (seal == null || !seal.equals(tables.readSeal(connection, period.run()))) {
            return null;
        }
        return tables.differences(connection, period, seal, onlyOverpaid);
    }
}
