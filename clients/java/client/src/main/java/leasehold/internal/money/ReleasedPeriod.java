package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import leasehold.SealedList.Payment;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Link;
import leasehold.internal.money.ReleasedTables.Recorded;
import leasehold.internal.text.Say;

/** Reads what the releases of one period have copied and paid, in a connection's open transaction. */
record ReleasedPeriod(Connection connection, JobTable jobs, ReleasedTables tables, String run) {
    private static final Recorded NO_RECORD = new Recorded(TransferState.UNSENT, BigDecimal.ZERO);

    /** The seal of the latest release. Null if there was none, or if this login may not know. */
    String readSeal() throws SQLException {
        if (tables.canRead(connection)) {
            return tables.readSeal(connection, run);
        }
        if (readRow(TransferNames.releasedOf(run)) != null) {
            Link.LOG.warn(Say.TRANSFERS_UNREADABLE.of(run));
        }
        return null;
    }

    Map<String, BigDecimal> readAmounts() throws SQLException {
        return tables.readAmounts(connection, run);
    }

    /** Whether the period has been started over since its latest release, and does not have that seal again. */
    boolean isRedone() throws SQLException {
        String seal = readSeal();
        return seal != null && !seal.equals(Plan.of(readRow(run)).seal());
    }

    /** The job's later periods that have been released, in order. */
    List<ReleasedPeriod> readLater() throws SQLException {
        String[] names = run.split("/", 3);
        String prefix = names[0] + "/" + names[1] + "/";
        return jobs.readFinished(connection, TransferNames.releasedOf(prefix)).keySet().stream().sorted()
                .filter(period -> period.compareTo(names[2]) > 0)
                .map(period -> new ReleasedPeriod(connection, jobs, tables, prefix + period)).toList();
    }

    /** One for each transfer that the plan's sealed rows have, or that has a record, in the order of their names. */
    List<TransferBalance> readStandings(Plan plan, List<List<String>> sealedRows) throws SQLException {
        Map<String, BigDecimal> sealed = ReleasedTables.amountsIn(sealedRows);
        Map<String, BigDecimal> released = readAmounts();
        Map<String, Recorded> records = tables.readRecords(connection, run);
        JsonNode earlierCurrencies = Plan.parse(readRow(TransferNames.releasedOf(run))).path("currencies");
        Set<String> keys = new TreeSet<>(sealed.keySet());
        keys.addAll(records.keySet());
        List<TransferBalance> standings = new ArrayList<>();
        for (String key : keys) {
            String currency = sealed.containsKey(key) ? TransferNames.currencyOf(key, plan) : endingOf(key, earlierCurrencies);
            var payment = new Payment(run + "/" + key, TransferNames.payeeOf(key, currency),
                    sealed.getOrDefault(key, BigDecimal.ZERO), currency);
            Recorded recorded = records.getOrDefault(key, NO_RECORD);
            BigDecimal before = released.getOrDefault(key, BigDecimal.ZERO);
            BigDecimal amount = recorded.amount();
            if (recorded.state().bank == TransferState.Bank.MAYBE && amount.signum() == 0) {
                amount = before.signum() != 0 ? before : payment.amount(); // A restore has lost the amount.
            }
            standings.add(new TransferBalance(payment, before, recorded.state(), amount));
        }
        return standings;
    }

    private JobRow readRow(String name) throws SQLException {
        return jobs.readPeriods(connection, List.of(name)).get(name);
    }

    private static String endingOf(String key, JsonNode currencies) {
        for (JsonNode currency : currencies) {
            if (!currency.asText().isEmpty() && key.endsWith("/" + currency.asText())) {
                return currency.asText();
            }
        }
        return null;
    }
}
