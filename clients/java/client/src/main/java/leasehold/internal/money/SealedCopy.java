package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import leasehold.UnsendableException;
import leasehold.internal.basis.Query;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.ReleaseNote;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Messages;

/**
 * A release's copy of a sealed list in leasehold_due, within one open transaction. The copy is what is compared with
 * the seal and what is paid, so no edit of the job's output can come between the comparison and a transfer.
 */
record SealedCopy(Connection connection, TransferTables tables, JobStore sealedPeriod, Plan plan) {
    /** Makes the copy unless it exists, and removes those of earlier seals. It adds a seal that it has compared. */
    void create(Set<String> comparedSeals) throws SQLException {
        List<String> copiedSeals = tables.readSeals(connection, run());
        if (!copiedSeals.contains(plan.seal())) {
            SealedRows rows = requireSendableRows();
            requireSameSeal(rows, tables.copy(connection, run(), plan.seal(), rows.amounts()));
            comparedSeals.add(plan.seal());
            Set<String> currencies = checkEntries();
            boolean isRedone = !copiedSeals.isEmpty();
            writeNote(currencies, isRedone);
            if (isRedone) {
                keepIfFirst(copiedSeals.get(0));
            }
        }
        for (String seal : copiedSeals) {
            if (!seal.equals(plan.seal())) {
                replaceCopyOf(seal);
            }
        }
        addRecordedPayees();
        if (!tables.readRecordedPayees(connection, run(), "").isEmpty()) {
            ComparisonRow.ask(connection, sealedPeriod);
        }
    }

    /** Release 0.6.0 may have sealed and copied a formula wrongly, so each attempt compares such a seal once. */
    void compareIfUnchecked(Set<String> comparedSeals) throws SQLException {
        if (plan.isSealChecked() || !comparedSeals.add(plan.seal())) {
            return;
        }
        if (!OutputEntry.isColumn(plan.sealedRows(connection, sealedPeriod).amount)) {
            SealedRows rows = requireSendableRows();
            requireSameSeal(rows, rows.amounts());
        }
    }

    /** Reads the page that follows a key. The first page follows the empty key. */
    List<Due> readPage(String after) throws SQLException {
        return tables.readPage(connection, run(), plan.seal(), after);
    }

    String run() {
        return sealedPeriod.run();
    }

    String nameOf(Due due) {
        return run() + "/" + due.payee();
    }

    String currencyOf(Due due) {
        return TransferNames.currencyOf(due.payee(), plan);
    }

    /** A key that is due 0 may come from an earlier seal, so its currency is unknown. */
    JsonNode payloadOf(Due due) {
        String currency = TransferNames.isZero(due.amount()) ? null : currencyOf(due);
        return TransferNames.payloadOf(due.amount(), plan.seal(), currency);
    }

    private SealedRows requireSendableRows() throws SQLException {
        SealedRows rows = plan.sealedRows(connection, sealedPeriod);
        SealedLists.requireNoFault(run(), SealFaults.find(rows));
        return rows;
    }

    private void requireSameSeal(SealedRows rows, Query amounts) throws SQLException {
        if (rows.digest(amounts).equals(plan.seal())) {
            return;
        }
        if (!plan.isSealChecked() && rows.isAggregate()) {
            throw Messages.SEAL_BROKEN_OR_WRONG.reason(run(), rows.table).toException(UnsendableException::new);
        }
        throw Messages.SEAL_BROKEN.reason(run(), rows.table).toException(UnsendableException::new);
    }

    /** Throws unless each payee and amount of the copy can be sent. Returns their currencies, sorted. */
    private Set<String> checkEntries() throws SQLException {
        Set<String> currencies = new TreeSet<>();
        for (List<Due> page = readPage(""); !page.isEmpty(); page = readPage(lastOf(page).payee())) {
            for (Due due : page) {
                SealedLists.requireNoFault(run(), due.findFault());
                currencies.add(Objects.toString(currencyOf(due), ReleaseNote.NO_CURRENCY));
            }
        }
        return currencies;
    }

    private void writeNote(Set<String> currencies, boolean isRedone) throws SQLException {
        JobStore store = sealedPeriod.ofReleaseNote();
        JobRow row = store.readPeriod(connection);
        ReleaseNote earlier = ReleaseNote.of(row);
        currencies.addAll(earlier.currencies());
        if (row == null && isRedone) { // Release 0.6.0 wrote no note, and had no currencies.
            currencies.add(ReleaseNote.NO_CURRENCY);
        }
        boolean mayHavePaid = isRedone && tables.mayHavePaid(connection, run());
        String payeeColumn = mayHavePaid ? earlier.payeeColumn() : plan.payeeColumn();
        ReleaseNote note = earlier.forNextRelease(payeeColumn, isRedone, currencies);
        RestoreDoubts.Gap gap = new RestoreDoubts(connection, sealedPeriod, plan).readGap();
        if (gap != null) {
            note = note.withSendableSince(gap.since());
        }
        if (row != null) {
            store.table().delete(connection, store.run(), JobStore.PERIOD);
        }
        store.table().insert(connection, store.run(), JobStore.PERIOD, note.toRow());
    }

    /** Keeps the first list that a redo replaces, because it shows which currencies were owed together. */
    private void keepIfFirst(String earlierSeal) throws SQLException {
        JobStore note = sealedPeriod.ofReleaseNote();
        boolean hasSeveralCurrencies = ReleaseNote.of(note.readPeriod(connection)).currencies().size() > 1;
        if (hasSeveralCurrencies && tables.readSeal(connection, note.run()) == null) {
            tables.keepAsFirst(connection, run(), earlierSeal, note.run());
        }
    }

    /** A payee whom only the earlier seal has becomes due 0, so that a Sender finds out whether it was paid. */
    private void replaceCopyOf(String earlierSeal) throws SQLException {
        List<Due> page = tables.readPage(connection, run(), earlierSeal, "");
        while (!page.isEmpty()) {
            tables.addMissing(connection, run(), plan.seal(), page.stream().map(Due::payee).toList());
            page = tables.readPage(connection, run(), earlierSeal, lastOf(page).payee());
        }
        tables.deleteCopy(connection, run(), earlierSeal);
    }

    /** A payee who has a record but is in no copy, as after a restore, becomes due 0 too. */
    private void addRecordedPayees() throws SQLException {
        List<String> page = tables.readRecordedPayees(connection, run(), "");
        while (!page.isEmpty()) {
            tables.addMissing(connection, run(), plan.seal(), page);
            page = tables.readRecordedPayees(connection, run(), lastOf(page));
        }
    }

    private static <T> T lastOf(List<T> page) {
        return page.get(page.size() - 1);
    }
}
