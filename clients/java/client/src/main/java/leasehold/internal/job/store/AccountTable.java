package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Inserts;

/**
 * The statements on leasehold_approval and leasehold_account, which say who has approved a seal, and for which
 * accounts. The test kit keeps the rows in memory.
 */
public class AccountTable {
    /** This stands in for the mark of a payee who has several accounts. */
    public static final String REPEATED = "repeated";
    /** The rows with this seal have the job as their run. */
    private static final String UNCONFIRMED = "unconfirmed";
    private static final String OF_SEAL = " WHERE run = ? AND seal = ?";

    public boolean hasApproval(Connection connection, String run, String seal) throws SQLException {
        return Dialect.value(connection, "SELECT 1 FROM leasehold_approval" + OF_SEAL, run, seal) != null;
    }

    /** The first approval of a seal stays. */
    public void addApproval(Connection connection, String run, String seal, String approver, String time)
            throws SQLException {
        String insert = "INSERT INTO leasehold_approval (run, seal, approver, approved_at) VALUES (?, ?, ?, ?)";
        Inserts.unlessPresent(connection, insert, "run", run, seal, approver, time);
    }

    /** Returns whether the seal had an approval. */
    public boolean deleteApproval(Connection connection, String run, String seal) throws SQLException {
        return JobTable.changeOneRow(connection, "DELETE FROM leasehold_approval" + OF_SEAL, run, seal);
    }

    /** Returns who has last approved another seal of the run, or null. */
    public String findOtherApprover(Connection connection, String run, String seal) throws SQLException {
        String query = "SELECT approver FROM leasehold_approval WHERE run = ? AND seal <> ?";
        return Dialect.value(connection, query + " ORDER BY approved_at DESC LIMIT 1", run, seal);
    }

    public boolean hasMarks(Connection connection, String run, String seal) throws SQLException {
        return Dialect.value(connection, "SELECT 1 FROM leasehold_account" + OF_SEAL + " LIMIT 1", run, seal) != null;
    }

    /** The mark is empty if the payee had no account. */
    public String readMark(Connection connection, String run, String seal, String payee) throws SQLException {
        String query = "SELECT account FROM leasehold_account" + OF_SEAL + " AND payee = ?";
        return Objects.toString(Dialect.value(connection, query, run, seal, payee), "");
    }

    /**
     * Stores the query's payees and marks in place of the seal's earlier ones, and returns null. If a mark is
     * {@link #REPEATED}, it keeps none, and returns that payee.
     */
    public String replaceMarks(Connection connection, String run, String seal, Query marks) throws SQLException {
        String delete = "DELETE FROM leasehold_account" + OF_SEAL;
        Dialect.query(connection, delete, run, seal);
        Dialect.query(connection, "INSERT INTO leasehold_account (run, seal, payee, account) "
                + "SELECT ?, ?, marked.* FROM (" + marks.sql() + ") marked", marks.parametersAfter(run, seal));
        String query = "SELECT payee FROM leasehold_account" + OF_SEAL + " AND account = ? LIMIT 1";
        String repeated = Dialect.value(connection, query, run, seal, REPEATED);
        if (repeated != null) {
            Dialect.query(connection, delete, run, seal);
        }
        return repeated;
    }

    /** Until a person has answered the change, later seals of the job get the mark that was approved before it. */
    public void noteUnconfirmed(Connection connection, String job, String payee, String approved) throws SQLException {
        String insert = "INSERT INTO leasehold_account (run, seal, payee, account) VALUES (?, ?, ?, ?)";
        Inserts.unlessPresent(connection, insert, "run", job, UNCONFIRMED, payee, approved);
    }

    public void forgetUnconfirmed(Connection connection, String job, String payee) throws SQLException {
        Dialect.query(connection, "DELETE FROM leasehold_account" + OF_SEAL + " AND payee = ?",
                job, UNCONFIRMED, payee);
    }

    /** Gives the seal the earlier mark of each payee whose changed account is not confirmed. */
    public void keepUnconfirmedOut(Connection connection, String job, String run, String seal) throws SQLException {
        String query = "SELECT payee, account FROM leasehold_account" + OF_SEAL;
        String update = "UPDATE leasehold_account SET account = ?" + OF_SEAL + " AND payee = ?";
        for (List<String> row : Dialect.query(connection, query, job, UNCONFIRMED)) {
            Dialect.query(connection, update, row.get(1), run, seal, row.get(0));
        }
    }
}
