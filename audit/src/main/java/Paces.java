import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * I2: no grant takes a kind above its rate or its budget. It follows the journal in order. An item whose request is
 * older than the journal does not count for the budget, so it can miss a violation but not invent one.
 */
final class Paces {
    private static final long SECOND_US = 1_000_000;

    /** The items that were granted within an interval. */
    private static final class Window {
        private final Deque<long[]> grants = new ArrayDeque<>();
        private long items;

        long add(long at, long count, long intervalUs) {
            while (!grants.isEmpty() && grants.peekFirst()[0] <= at - intervalUs) {
                items -= grants.removeFirst()[1];
            }
            if (!grants.isEmpty() && grants.peekLast()[0] > at) { // the clock was set back
                grants.clear();
                items = 0;
            }
            grants.addLast(new long[] {at, count});
            items += count;
            return items;
        }
    }

    private final Cut cut;
    private final Report report;
    private final Map<String, Window> rates = new HashMap<>();
    private final Map<String, Window> minutes = new HashMap<>();
    private final Map<String, Window> budgets = new HashMap<>();
    private final Set<String> neverGranted = new HashSet<>();

    Paces(Cut cut, Report report) {
        this.cut = cut;
        this.report = report;
    }

    /** items: how many the row's lease holds if it is a grant. */
    void take(Row row, long items) {
        Cut.Kind kind = cut.kinds.get(row.kind);
        if (kind == null || kind.rate() == Fact.NONE && kind.budget() == Fact.NONE) {
            return;
        }
        if (row.is("resumed")) {
            budgets.remove(row.kind);
        }
        boolean isFirst = row.changesLease && !row.is("restated") && neverGranted.remove(row.lease());
        if (row.is("requested") && row.changesLease && row.since == Fact.NONE && kind.budget() != Fact.NONE) {
            neverGranted.add(row.lease());
        }
        if (!row.isGrant || row.number <= kind.cappedAfter()) {
            return;
        }
        if (kind.rate() != Fact.NONE) {
            judge(row, "rate", kind.rate(), windowOf(rates, row).add(row.at, items, SECOND_US));
        }
        if (kind.ratePerMinute() != Fact.NONE) {
            judge(row, "rate", kind.ratePerMinute(), windowOf(minutes, row).add(row.at, items, 60 * SECOND_US));
        }
        if (isFirst) {
            judge(row, "budget", kind.budget(), windowOf(budgets, row).add(row.at, items, kind.budgetUs()));
        }
    }

    private static Window windowOf(Map<String, Window> windows, Row row) {
        return windows.computeIfAbsent(row.kind, kind -> new Window());
    }

    private void judge(Row row, String limit, long most, long granted) {
        report.judged(Report.Invariant.I2);
        if (granted > most) {
            report.broken(Report.Invariant.I2, row.number,
                    "%s was granted at number %d, which made %d in the interval; the kind's %s is %d",
                    row.lease(), row.number, granted, limit, most);
        }
    }
}
