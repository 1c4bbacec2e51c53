package leasehold.internal.money;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import leasehold.LeaseException;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.StoredJson;

/**
 * Reads where each of a job's periods stands, for one request to its approval page. clients/approval/page.toml explains
 * the facts.
 */
public final class SealedPeriods {
    private static final Set<String> OPEN = Set.of("approved", "waiting", "blocked");

    final JobStore job;
    final ReleasedTables tables;
    final ApprovalStore approvals;
    /** Whether this login can read the outbox's copy of the operators' decisions. */
    boolean hasDecisions;
    boolean hasTransferTables;
    /** The decisions by kind and name. A pause has an empty name. */
    private final Map<String, String> halts = new HashMap<>();
    private final Map<String, String> releases = new HashMap<>();
    private final List<Map<String, JobRow>> releaseRows = new ArrayList<>();
    private final TreeSet<String> firsts = new TreeSet<>();
    private final Map<String, Plan> plans = new TreeMap<>();
    private final Map<String, Set<String>> facts = new HashMap<>();
    private final List<String> names;

    public SealedPeriods(JobStore job, ReleasedTables tables, ApprovalStore approvals) {
        this.job = job;
        this.tables = tables;
        this.approvals = approvals;
        readHalts();
        job.transactUnleased(connection -> {
            if (job.table().exists(connection)) {
                readReleases(connection);
                for (var period : job.table().readPositions(connection, job.run() + "/").entrySet()) {
                    plans.put(period.getKey(), Plan.of(period.getValue()));
                    facts.put(period.getKey(), gatherFacts(connection, period.getKey(), period.getValue()));
                }
            }
        });
        // The names alone are out of order if the periods' length has changed.
        boolean hasEnds = plans.keySet().stream().allMatch(period -> endOf(period) != null);
        Comparator<String> order = hasEnds ? Comparator.comparing(this::endOf) : Comparator.naturalOrder();
        names = plans.keySet().stream().sorted(order).toList();
    }

    /** Returns the periods, oldest first. */
    public List<String> names() {
        return names;
    }

    public Rule labelOf(String period) {
        return Rule.select(PageRules.LABELS, facts.get(period)).get(0);
    }

    /** Returns the oldest period that waits for an approval, or else the latest that has finished, or else "". */
    public String choose() {
        return names.stream().filter(period -> labelOf(period).name().equals("waiting")).findFirst()
                .or(() -> names.stream().filter(period -> !has(period, "unfinished")).reduce((older, later) -> later))
                .orElse(names.isEmpty() ? "" : names.get(names.size() - 1));
    }

    Plan planOf(String period) {
        return plans.getOrDefault(period, Plan.EMPTY);
    }

    Set<String> factsOf(String period) {
        if (!facts.containsKey(period)) {
            return new HashSet<>(Set.of(names.isEmpty() ? "no_periods" : "unfinished"));
        }
        Set<String> all = new HashSet<>(facts.get(period));
        note(all, "open", OPEN.contains(labelOf(period).name()));
        return all;
    }

    /** Returns the earlier period that the release must send first, or null. One without a calendar keeps no order. */
    String findBlocker(String period) {
        if (!releases.isEmpty() && firsts.isEmpty()) {
            return null;
        }
        return before(period).filter(earlier -> has(earlier, "open")).findFirst().orElse(null);
    }

    /** Returns the latest earlier period whose amounts can be compared with this one's, or "". */
    String findPrevious(String period) {
        return before(period).filter(earlier -> has(earlier, "sealed")).reduce((older, later) -> later)
                .filter(earlier -> planOf(earlier).hasCurrency() == planOf(period).hasCurrency()).orElse("");
    }

    static void note(Set<String> facts, String fact, boolean isTrue) {
        if (isTrue) {
            facts.add(fact);
        }
    }

    private boolean has(String period, String fact) {
        return factsOf(period).contains(fact);
    }

    private Stream<String> before(String period) {
        return names.stream().limit(Math.max(0, names.indexOf(period)));
    }

    private ZonedDateTime endOf(String period) {
        return plans.get(period).span(period).end();
    }

    private void readHalts() {
        try {
            job.transactUnleased(connection -> {
                if (Dialect.of(connection) != Dialect.OTHER) {
                    new PageQuery(connection, "halts", Set.of(), hole -> null)
                            .forEach(row -> halts.put(row.get(0) + "/" + row.get(1), row.get(2)));
                    hasDecisions = true;
                }
            });
        } catch (LeaseException error) {
            if (!JobTable.isMissing(error.getCause())) {
                throw error;
            }
        }
    }

    private void readReleases(Connection connection) throws SQLException {
        releases.putAll(ApprovalRow.readReleases(connection, job));
        for (String name : releases.keySet()) {
            JobStore release = job.ofRun(job.kind() + "/" + name);
            releaseRows.add(job.table().readStates(connection, release.run() + "/"));
            String first = StoredJson.positionOf(release.readPeriod(connection)).at("/terms/first").textValue();
            if (first != null) {
                firsts.add(first);
            }
        }
        // A login that may not read the tables of a known release gets an error, and not a month that seems unpaid.
        hasTransferTables = !releases.isEmpty() || tables.canRead(connection);
    }

    private Set<String> gatherFacts(Connection connection, String period, JobRow row) throws SQLException {
        Plan plan = plans.get(period);
        boolean isFinished = row.is(RowState.Period.FINISHED);
        String seal = isFinished && plan.sealFault() == null ? plan.seal() : null;
        String releasedSeal = hasTransferTables ? tables.readSeal(connection, job.ofPeriod(period).run()) : null;
        boolean isReleased = seal != null && seal.equals(releasedSeal);
        Set<String> decisions = new HashSet<>();
        decisions.add(halts.get(job.ofPeriod(period).run()));
        releases.keySet().forEach(release -> decisions.add(halts.get(job.kind() + "/" + release + "/" + period)));
        boolean isPaused = releases.values().stream().anyMatch(kind -> halts.containsKey(kind + "/"));
        boolean hasClosedRow = row.is(RowState.Period.CLOSED) || hasReleaseRow(period, RowState.Period.CLOSED);
        boolean isSentByEarlierCode = releasedSeal == null && hasReleaseRow(period, RowState.Period.FINISHED);
        int approvers = seal == null || isReleased ? 0 : approvals.readApprovers(connection, seal).size();

        Set<String> found = new HashSet<>();
        note(found, "unfinished", !isFinished);
        note(found, "unsealed", isFinished && plan.seal() == null);
        note(found, "unsendable", isFinished && plan.sealFault() != null);
        note(found, "sealed", seal != null);
        note(found, "currencies", plan.hasCurrency());
        note(found, "statement", plan.hasStatement());
        note(found, "accounts", plan.accountQuery() != null);
        note(found, "paid_elsewhere", decisions.contains("paid_elsewhere"));
        note(found, "abandoned", decisions.contains("abandoned"));
        note(found, "closed", hasClosedRow || found.contains("paid_elsewhere") || found.contains("abandoned"));
        note(found, "outside", isSentByEarlierCode || !firsts.isEmpty() && period.compareTo(firsts.first()) < 0);
        note(found, "paused", isPaused);
        note(found, "halted", isPaused || halts.containsKey(job.kind() + "/") || decisions.contains("cancelled"));
        note(found, "released", isReleased);
        note(found, "released_before", releasedSeal != null && !isReleased);
        note(found, "approved", approvers >= approvals.needed());
        return found;
    }

    private boolean hasReleaseRow(String period, RowState state) {
        return releaseRows.stream().anyMatch(rows -> rows.containsKey(period) && rows.get(period).is(state));
    }
}
