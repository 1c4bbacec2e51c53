package leasehold.internal.job.books;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.seal.Minimums;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.AccountTable;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.EntryTable;
import leasehold.internal.job.store.EntryTable.Selection;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PayeeRange;
import leasehold.internal.job.store.Plan;
import leasehold.internal.text.Messages;

/** Adds the statement and the payees' accounts to a period's seal, in a connection's open transaction. */
public record PeriodBooks(Connection connection, JobStore period) {
    /**
     * Takes a plan whose seal covers the output and has no fault, and returns the plan to store.
     *
     * @param output the rows that the plan's seal covers
     * @param minimums null if the job declares none
     * @param accountQuery null if the job declares none
     */
    public Plan close(Plan sealed, SealedRows output, Minimums minimums, String accountQuery) throws SQLException {
        Plan plan = sealed;
        Query payable = output.amounts();
        if (minimums != null || hasBooks()) {
            Minimums inForce = Objects.requireNonNullElse(minimums, Minimums.ZERO);
            new StatementWriter(connection, period, inForce, plan.hasCurrency()).write(output.amounts());
            payable = tables().statements().payable(connection, period.run());
            String seal = output.digestWithStatement(plan.seal(), payable);
            plan = plan.withStatement().withCheckedSeal(seal, findBalanceWithoutCurrency(plan));
        }
        if (accountQuery == null || plan.sealFault() != null) {
            return plan;
        }
        plan = plan.withAccountQuery(accountQuery);
        // A redo may give a seal that is approved already. That approval covers only the accounts that it had.
        if (tables().accounts().hasMarks(connection, period.run(), plan.seal())) {
            return plan;
        }
        return plan.withCheckedSeal(plan.seal(), noteAccounts(plan, payable));
    }

    /** Stores the marks of the list's payees in place of earlier ones. Returns a fault of the list, or null. */
    public String noteAccounts(Plan plan, Query payable) throws SQLException {
        Query marks = new AccountQuery(plan.accountQuery()).marksOf(connection, payable, plan.hasCurrency());
        AccountTable table = tables().accounts();
        String repeated = table.replaceMarks(connection, period.run(), plan.seal(), marks);
        if (repeated != null) {
            return Messages.ACCOUNT_REPEATED.of(repeated);
        }
        if (table.hasMarks(connection, period.run(), plan.seal())) {
            table.keepUnconfirmedOut(connection, period.job(), period.run(), plan.seal());
            return null;
        }
        String anyPayee = "SELECT 1 FROM (" + payable.sql() + ") listed LIMIT 1";
        boolean hasPayees = Dialect.value(connection, anyPayee, payable.parameters()) != null;
        return hasPayees ? Messages.ACCOUNTS_MISSING.of() : null;
    }

    /** Lets an abandoned period carry all that it has taken, and earn nothing. A released one has paid some of it. */
    public void giveBack() throws SQLException {
        boolean hasStatement = hasBooks() && tables().statements().exists(connection, period.run());
        if (hasStatement && period.ofReleaseNote().readPeriod(connection) == null) {
            new StatementWriter(connection, period, null, false).write(null);
        }
    }

    /** Tells whether a correction names the period, so that its statement leaves that amount out. */
    public boolean reversesCorrections(Plan plan) throws SQLException {
        if (!plan.hasStatement()) {
            return false;
        }
        EntryTable entries = tables().entries();
        String name = period.periodName();
        PayeeRange page = entries.narrow(connection, period.job(), Selection.CORRECTIONS, name, PayeeRange.ALL);
        return !entries.read(connection, period.job(), Selection.CORRECTIONS, name, page).isEmpty();
    }

    /** Once a job has an entry or a balance, each of its periods gets a statement, whatever its seal declares. */
    private boolean hasBooks() throws SQLException {
        return new StatementChain(connection, period).lastPeriod() != null
                || tables().entries().hasAny(connection, period.job());
    }

    /** The seal may have had no currency when the balance was carried. */
    private String findBalanceWithoutCurrency(Plan plan) throws SQLException {
        if (!plan.hasCurrency()) {
            return null;
        }
        String payee = tables().statements().findWithoutCurrency(connection, period.run());
        return payee == null ? null : Messages.BALANCE_WITHOUT_CURRENCY.of(payee);
    }

    private BookTables tables() {
        return period.hooks().bookTables();
    }
}
