package leasehold.internal.money;

import java.sql.Connection;
import java.sql.SQLException;
import leasehold.UnsendableException;
import leasehold.internal.basis.Query;
import leasehold.internal.job.books.PeriodBooks;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.text.Messages;

/** Records who has approved a period's seal, and for which accounts, in the application's transaction. */
public record ApprovalRegistration(Connection connection, JobStore period, ReleasedTables released) {
    static final int NAME_CHARACTERS = 200;

    public void record(String seal, String approver) throws SQLException {
        Plan plan = period.readFinishedPlan(connection);
        if (plan == null || !seal.equals(plan.seal())) {
            throw Messages.APPROVAL_OUTDATED.reason(period.run()).toException(UnsendableException::new);
        }
        BookTables tables = period.hooks().bookTables();
        tables.require(connection);
        if (seal.equals(new ReleasedPeriod(connection, period, released).readSeal())) {
            return; // The money has left without this approval.
        }
        if (tables.accounts().hasApproval(connection, period.run(), seal)) {
            return;
        }
        String time = BookTables.timestamp(period.hooks());
        tables.accounts().addApproval(connection, period.run(), seal, shorten(approver), time);
        if (plan.accountQuery() != null) {
            Query payable = plan.sealedRows(connection, period).amounts();
            SealedLists.requireNoFault(period.run(), new PeriodBooks(connection, period).noteAccounts(plan, payable));
        }
    }

    private static String shorten(String name) {
        int characters = Math.min(name.codePointCount(0, name.length()), NAME_CHARACTERS);
        return name.substring(0, name.offsetByCodePoints(0, characters));
    }
}
