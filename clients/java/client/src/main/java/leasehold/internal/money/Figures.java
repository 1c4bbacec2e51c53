package leasehold.internal.money;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import leasehold.internal.basis.Query;
import leasehold.internal.job.books.AccountQuery;
import leasehold.internal.job.seal.MinorUnits;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;

/**
 * Reads one period's figures for the approval page. The server computes them, so only the rows shown are loaded. Each
 * method without a connection has a transaction of its own.
 */
final class Figures {
    /** The queries compute with so many decimals. */
    private static final int DECIMALS_MAX = 18;

    /** It is empty if there is no period to compare with. */
    final String previous;
    private final SealedPeriods periods;
    private final JobStore job;
    private final String period;
    private final Plan plan;
    private final int decimals;
    private final Map<String, String> texts = new HashMap<>();
    private final Map<String, Query> lists = new HashMap<>();
    private final Map<String, List<List<String>>> results = new HashMap<>();

    Figures(SealedPeriods periods, String period, String currency, String payee) {
        this.periods = periods;
        this.period = period;
        job = periods.job;
        plan = periods.planOf(period);
        previous = periods.findPrevious(period);
        decimals = plan.hasCurrency() ? DECIMALS_MAX : MinorUnits.decimalsOf(currency, DECIMALS_MAX);
        texts.put("job", job.run());
        texts.put("period", period);
        texts.put("run", job.ofPeriod(period).run());
        texts.put("run_and_slash", job.ofPeriod(period).run() + "/");
        texts.put("seal", plan.seal());
        texts.put("previous_run", job.ofPeriod(previous).run());
        texts.put("previous_seal", periods.planOf(previous).seal());
        texts.put("payee", payee);
        texts.put("payee_and_slash", payee + "/");
    }

    /** Runs each query only once. */
    List<List<String>> read(String query, Set<String> facts) {
        return results.computeIfAbsent(query, name -> job.query(connection -> {
            build(connection, "settings", facts).read();
            return build(connection, name, facts).read();
        }));
    }

    void stream(String query, Set<String> facts, PageQuery.RowReader reader) {
        job.transactUnleased(connection -> build(connection, query, facts).forEach(reader));
    }

    boolean matchesSeal(String name) {
        String digest = job.query(connection -> rowsOf(connection, name).digest(listOf(connection, name)));
        return digest.equals(periods.planOf(name).seal());
    }

    /** The query is kept, because building that of an aggregate reads all rows. */
    Query listOf(Connection connection, String name) throws SQLException {
        if (!lists.containsKey(name)) {
            lists.put(name, rowsOf(connection, name).amounts());
        }
        return lists.get(name);
    }

    private SealedRows rowsOf(Connection connection, String name) throws SQLException {
        return periods.planOf(name).sealedRows(connection, job.ofPeriod(name));
    }

    private PageQuery build(Connection connection, String query, Set<String> facts) throws SQLException {
        return new PageQuery(connection, query, facts, hole -> valueOf(connection, hole));
    }

    private Query valueOf(Connection connection, String hole) throws SQLException {
        if (texts.containsKey(hole)) {
            return new Query("?", new Object[] {texts.get(hole)});
        }
        return switch (hole) {
            case "due", "transfer", "account", "entry", "statement" -> periods.tables.table(connection, hole, texts);
            case "sealed" -> listOf(connection, period);
            case "previous_sealed" -> listOf(connection, previous);
            case "output" -> rowsOf(connection, period).earned();
            case "kept" -> job.hooks().bookTables().statements()
                    .payable(connection, ApprovalRow.runOf(job.ofPeriod(period)));
            case "declared" -> new AccountQuery(plan.accountQuery()).presentMarks(connection);
            case "decimals" -> new Query(Integer.toString(decimals), new Object[0]);
            default -> null;
        };
    }
}
