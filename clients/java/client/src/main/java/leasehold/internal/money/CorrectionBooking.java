package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import leasehold.Correction;
import leasehold.internal.job.books.AccountQuery;
import leasehold.internal.job.books.StatementChain;
import leasehold.internal.job.seal.MinorUnits;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.Entry;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.text.Messages;

/** Checks a correction, and adds it to a job's entries in the application's transaction. */
public record CorrectionBooking(Connection connection, JobStore job, Correction correction) {
    private static final int KEY_CHARACTERS = 100;
    private static final int REASON_CHARACTERS = 1000;
    /** An amount with a larger exponent is refused before it is written out. */
    private static final int EXPONENT_MAX = 100;

    public void book() throws SQLException {
        checkTexts();
        BigDecimal amount = checkAmount();
        BookTables tables = job.hooks().bookTables();
        tables.require(connection);
        String payeeKey = checkPayee();
        String origin = Objects.toString(correction.correctedPeriod(), "");
        if (!origin.isEmpty() && job.ofPeriod(origin).readFinishedPlan(connection) == null) {
            throw new IllegalArgumentException(Messages.CORRECTION_PERIOD.of(job.ofPeriod(origin).run()));
        }
        Entry.Type type = correction.isFinal() ? Entry.Type.FINAL : Entry.Type.CORRECTION;
        var entry = new Entry(payeeKey, correction.key(), type, amount, origin, Entry.OPEN, correction.reason(),
                correction.author());
        tables.entries().add(connection, job.run(), List.of(entry), BookTables.timestamp(job.hooks()));

        Entry stored = tables.entries().find(connection, job.run(), payeeKey, correction.key());
        if (stored != null && stored.amount().compareTo(amount) != 0) {
            throw new IllegalArgumentException(
                    Messages.CORRECTION_REPEATED.of(payeeKey, stored.amount().toPlainString(), correction.key()));
        }
    }

    private void checkTexts() {
        boolean areValid = fits(correction.key(), KEY_CHARACTERS) && !correction.key().startsWith("~")
                && fits(correction.reason(), REASON_CHARACTERS)
                && fits(correction.author(), ApprovalRegistration.NAME_CHARACTERS);
        if (!areValid) {
            throw new IllegalArgumentException(Messages.CORRECTION_INVALID.of());
        }
    }

    private static boolean fits(String text, int charactersMax) {
        return !text.isEmpty() && text.codePointCount(0, text.length()) <= charactersMax;
    }

    /** Final zeros are dropped, so that a correction does not change the form of the amount that is paid. */
    private BigDecimal checkAmount() {
        BigDecimal amount = correction.amount().stripTrailingZeros();
        boolean isPlain = Math.abs((long) amount.scale()) <= EXPONENT_MAX
                && SealFaults.findInEntry("any", 1, amount.toPlainString()) == null;
        if (!isPlain || MinorUnits.hasFraction(amount, Objects.toString(correction.currency(), ""))) {
            throw new IllegalArgumentException(Messages.CORRECTION_AMOUNT.of(correction.amount()));
        }
        return amount;
    }

    /** Returns the payee's key. The job's latest period shows whether any period could pay it. */
    private String checkPayee() throws SQLException {
        String key = TransferNames.keyOf(correction.payee(), correction.currency());
        if (correction.payee().isEmpty() || SealFaults.findInEntry(key, 1, "0") != null) {
            throw invalidPayee();
        }
        Plan plan = readLatestPlan();
        if (plan == null) {
            return key;
        }
        boolean hasCurrency = !key.equals(correction.payee());
        if (plan.hasCurrency() != hasCurrency && !hasBalance(key)) {
            throw new IllegalArgumentException(Messages.CORRECTION_CURRENCY.of(job.run()));
        }
        String accountQuery = plan.accountQuery();
        if (accountQuery != null && new AccountQuery(accountQuery).read(connection, correction.payee()) == null) {
            throw invalidPayee();
        }
        return key;
    }

    private IllegalArgumentException invalidPayee() {
        return new IllegalArgumentException(Messages.CORRECTION_PAYEE.of("'" + correction.payee() + "'", job.run()));
    }

    /** Returns null before the job's first period. A name is refused if only other jobs are recorded. */
    private Plan readLatestPlan() throws SQLException {
        if (!job.table().exists(connection)) {
            return null;
        }
        Map<String, JobRow> finished = job.table().readFinished(connection, job.run() + "/");
        if (finished.isEmpty()) {
            Map<String, JobRow> calendars = job.table().readCalendars(connection);
            if (!calendars.isEmpty() && !calendars.containsKey(job.run())) {
                throw new IllegalArgumentException(Messages.JOB_UNSEALED.of(job.run()));
            }
            return null;
        }
        String latest = finished.keySet().stream()
                .max(Comparator.comparingLong(period -> finished.get(period).fence()))
                .orElseThrow();
        Plan plan = Plan.of(job.ofPeriod(latest).readPeriod(connection));
        if (plan.payeeColumn() == null) {
            throw new IllegalArgumentException(Messages.JOB_UNSEALED.of(job.run()));
        }
        return plan;
    }

    private boolean hasBalance(String key) throws SQLException {
        String period = new StatementChain(connection, job).lastPeriod();
        return period != null
                && job.hooks().bookTables().statements().find(connection, job.ofPeriod(period).run(), key) != null;
    }
}
