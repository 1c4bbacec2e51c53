package leasehold;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Optional;
import leasehold.annotation.Nullable;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.StatementTable;
import leasehold.internal.money.ApprovalRegistration;
import leasehold.internal.money.CorrectionBooking;
import leasehold.internal.money.TransferNames;

/**
 * Books corrections and approvals for a job with a seal, and reads its statements. It works in the caller's transaction
 * in the job's database, and needs no Kafka. The forms without a connection use the thread's Spring transaction.
 * Immutable.
 */
public final class Books {
    private static final Statement NOTHING =
            new Statement(BigDecimal.ZERO, BigDecimal.ZERO, BigDecimal.ZERO, BigDecimal.ZERO, BigDecimal.ZERO);

    private final Leasehold client;
    /** This store begins no transaction, because each method gets the caller's. */
    private final JobStore job;

    Books(Leasehold client, String kind, String name) {
        this.client = client;
        job = new JobStore(client.backend, client.backend.jobTable(), null, kind + "/" + JobCall.checkJobName(name));
    }

    /**
     * Adds an amount to what the payee earns in the next period that is sealed. A repetition with the same payee and
     * key books nothing.
     *
     * @throws IllegalArgumentException if no period could pay the correction, or if its key has another amount
     */
    public void correct(Connection connection, Correction correction) throws SQLException {
        requireTransaction(connection);
        new CorrectionBooking(connection, job, correction).book();
    }

    public void correct(Correction correction) {
        inTransaction(connection -> {
            correct(connection, correction);
            return null;
        });
    }

    /** The result is empty unless the period has finished, and has a statement for the payee in that currency. */
    public Optional<Statement> statement(Connection connection, String period, String payee, @Nullable String currency)
            throws SQLException {
        JobStore store = job.ofPeriod(period);
        Plan plan = store.readFinishedPlan(connection);
        if (plan == null || !plan.hasStatement()) {
            return Optional.empty();
        }
        String key = TransferNames.keyOf(payee, currency);
        StatementTable.Row row = client.backend.bookTables().statements().find(connection, store.run(), key);
        Optional<Statement> sealed = Optional.ofNullable(row).map(Books::statementOf);
        BigDecimal paid = client.backend.releasedTables().readPaid(connection, store.run(), key);
        return paid == null ? sealed : Optional.of(withPayment(sealed.orElse(NOTHING), paid));
    }

    public Optional<Statement> statement(Connection connection, String period, long payee, @Nullable String currency)
            throws SQLException {
        return statement(connection, period, Long.toString(payee), currency);
    }

    public Optional<Statement> statement(Connection connection, String period, String payee) throws SQLException {
        return statement(connection, period, payee, null);
    }

    public Optional<Statement> statement(Connection connection, String period, long payee) throws SQLException {
        return statement(connection, period, payee, null);
    }

    public Optional<Statement> statement(String period, String payee, @Nullable String currency) {
        return inTransaction(connection -> statement(connection, period, payee, currency));
    }

    public Optional<Statement> statement(String period, long payee, @Nullable String currency) {
        return statement(period, Long.toString(payee), currency);
    }

    public Optional<Statement> statement(String period, String payee) {
        return statement(period, payee, null);
    }

    public Optional<Statement> statement(String period, long payee) {
        return statement(period, payee, null);
    }

    /**
     * Call this where your own page stores an approval, as the starter's page does. The period's payments then name the
     * approver, and the approval covers the payees' accounts as they are now, instead of as they were at the seal. Only
     * the first call for a seal counts. It approves nothing by itself.
     *
     * @throws UnsendableException unless the period is finished with that seal, and the accounts fit its payees
     */
    public void recordApproval(Connection connection, String period, String seal, String approver)
            throws SQLException {
        requireTransaction(connection);
        var registration = new ApprovalRegistration(connection, job.ofPeriod(period), client.backend.releasedTables());
        registration.record(seal, approver);
    }

    public void recordApproval(String period, String seal, String approver) {
        inTransaction(connection -> {
            recordApproval(connection, period, seal, approver);
            return null;
        });
    }

    private static Statement statementOf(StatementTable.Row row) {
        return new Statement(new BigDecimal(row.brought()), new BigDecimal(row.corrections()),
                new BigDecimal(row.earned()), new BigDecimal(row.paid()), new BigDecimal(row.carried()));
    }

    private static Statement withPayment(Statement sealed, BigDecimal paid) {
        if (paid.compareTo(sealed.paid()) == 0) {
            return sealed;
        }
        BigDecimal corrections = sealed.corrections().add(paid.subtract(sealed.paid()));
        return new Statement(sealed.brought(), corrections, sealed.earned(), paid, sealed.carried());
    }

    private static void requireTransaction(Connection connection) throws SQLException {
        if (connection.getAutoCommit()) {
            throw new IllegalStateException("the books are written in the caller's transaction, but autocommit is on");
        }
    }

    /** The exception is unchecked, because Spring would commit after a checked one. */
    private <T> T inTransaction(JobStore.Reading<T> call) {
        Connection connection = client.application.currentConnection();
        if (connection == null) {
            throw new IllegalStateException("the books work in the caller's transaction: call them in a Spring "
                    + "transaction on one DataSource, or pass the connection");
        }
        try {
            return call.read(connection);
        } catch (SQLException error) {
            throw new LeaseException("the books of " + job.run() + " failed: " + error.getMessage(), error);
        }
    }
}
