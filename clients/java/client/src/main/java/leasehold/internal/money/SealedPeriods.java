package leasehold.internal.money;

import java.time.Instant;
import java.time.ZonedDateTime;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import leasehold.LeaseException;
import leasehold.SealedList;
import leasehold.internal.basis.Query;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Messages;

/**
 * Reads a job's periods for one request to its approval page. The finished periods are ordered by their ends, or by
 * name without a calendar.
 */
public final class SealedPeriods {
    /** The page links to so many periods on either side of its own. */
    private static final int NEIGHBORS = 6;
    /** One query reads so many plans, because the servers limit a query's parameters. */
    private static final int PLANS_MAX = 500;

    private final JobStore job;
    private final ReleasedTables tables;
    private final Map<String, JobRow> states;
    private final Map<String, Plan> plans;
    private final List<String> finished;

    public SealedPeriods(JobStore job, ReleasedTables tables) {
        this.job = job;
        this.tables = tables;
        states = readStates();
        plans = readFinishedPlans();
        finished = plans.keySet().stream()
                .sorted(Comparator.comparing(this::endOf).thenComparing(Comparator.naturalOrder())).toList();
    }

    /** It is empty if no period has finished. */
    public String latest() {
        return finished.isEmpty() ? "" : finished.get(finished.size() - 1);
    }

    /** Returns null for the first period. */
    public String before(String period) {
        int index = finished.indexOf(period);
        return index > 0 ? finished.get(index - 1) : null;
    }

    /** Returns the seals by period, oldest first. A seal may be null. An unfinished period counts as the last. */
    public Map<String, String> sealsAround(String period) {
        int index = plans.containsKey(period) ? finished.indexOf(period) : finished.size();
        Map<String, String> seals = new LinkedHashMap<>();
        finished.subList(Math.max(0, index - NEIGHBORS), Math.min(finished.size(), index + NEIGHBORS + 1))
                .forEach(name -> seals.put(name, plans.get(name).seal()));
        return seals;
    }

    /** Returns null unless the period has finished. */
    public SealedList readList(String period) {
        return plans.containsKey(period) ? SealedLists.read(job, tables, period) : null;
    }

    public String explainMissingList(String period) {
        if (states.containsKey(period) && states.get(period).is(RowState.Period.CLOSED)) {
            return Messages.PAGE_CLOSED.of();
        }
        return states.isEmpty() ? Messages.PAGE_NO_PERIODS.of(job.run()) : Messages.PAGE_UNFINISHED.of();
    }

    /** Returns the payments of a period's list, at a part of the list's cost, or null unless they are as sealed. */
    public List<SealedList.Payment> readPayments(String period) {
        JobStore store = job.ofPeriod(period);
        Plan plan = plans.get(period);
        if (plan.seal() == null || plan.sealFault() != null) {
            return null;
        }
        try {
            return job.query(connection -> {
                SealedRows rows = plan.sealedRows(connection, store);
                Query amounts = rows.amounts();
                List<Due> list = Due.readAll(connection, amounts);
                if (!rows.digest(amounts).equals(plan.seal())) {
                    return null;
                }
                return list.stream().map(due -> SealedLists.paymentOf(store.run(), plan, due))
                        .filter(payment -> payment.amount().signum() > 0).toList();
            });
        } catch (RuntimeException error) { // A column that was renamed since must not block the next period's approval.
            Link.LOG.warn("cannot read the totals of {}: {}", store.run(), error.toString());
            return null;
        }
    }

    private Map<String, JobRow> readStates() {
        try {
            return job.query(connection -> job.table().readStates(connection, job.run() + "/"));
        } catch (LeaseException error) {
            if (!JobTable.isMissing(error.getCause())) {
                throw error;
            }
            return Map.of();
        }
    }

    private Map<String, Plan> readFinishedPlans() {
        List<String> runs = states.keySet().stream().map(period -> job.ofPeriod(period).run()).toList();
        Map<String, Plan> found = new HashMap<>();
        for (int start = 0; start < runs.size(); start += PLANS_MAX) {
            List<String> batch = runs.subList(start, Math.min(runs.size(), start + PLANS_MAX));
            job.query(connection -> job.table().readPeriods(connection, batch)).forEach((run, row) -> {
                if (row.is(RowState.Period.FINISHED)) {
                    found.put(job.ofRun(run).periodName(), Plan.of(row));
                }
            });
        }
        return found;
    }

    private Instant endOf(String period) {
        ZonedDateTime end = plans.get(period).span(period).end();
        return end == null ? Instant.MIN : end.toInstant();
    }
}
