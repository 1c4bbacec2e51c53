package leasehold;

import java.sql.Connection;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.RowState;

/** Takes the place of leasehold_job, so that a test's database needs no table and keeps nothing. */
final class MemoryTable extends JobTable {
    private final Map<String, Map<String, JobRow>> runs = new HashMap<>();
    private final ThreadLocal<Deque<Runnable>> undos = ThreadLocal.withInitial(ArrayDeque::new);
    /** The rows by which chunks would show a tear, with the thread whose open transaction has them. */
    private final Map<JobRow, Thread> marks = new IdentityHashMap<>();

    synchronized void clear() {
        runs.clear();
    }

    /** For other rows of this thread's transaction. */
    void onRollback(Runnable undo) {
        undos.get().push(undo);
    }

    /** As {@code leasectl start-over --discard}. */
    synchronized void spoil(String run) {
        rowsOf(run).computeIfPresent("", (key, row) -> new JobRow(row.fence(), row.commits() + 1,
                RowState.Period.MUST_START_OVER.stored(), row.position(), row.basis(), row.fences()));
    }

    @Override
    public boolean exists(Connection connection) {
        return true;
    }

    @Override
    public synchronized Map<String, JobRow> read(Connection connection, String run) {
        Map<String, JobRow> rows = new TreeMap<>(rowsOf(run));
        rows.values().removeIf(marks::containsKey);
        return rows;
    }

    @Override
    public synchronized Map<String, JobRow> readPeriods(Connection connection, List<String> wanted) {
        Map<String, JobRow> rows = new TreeMap<>();
        wanted.forEach(run -> rows.compute(run, (key, none) -> rowsOf(run).get("")));
        return rows;
    }

    @Override
    public synchronized Map<String, JobRow> readStates(Connection connection, String prefix) {
        return withoutPrefix(prefix, readPeriods(connection, List.copyOf(runs.keySet())));
    }

    @Override
    public synchronized Map<String, JobRow> readPositions(Connection connection, String prefix) {
        return readStates(connection, prefix);
    }

    @Override
    public synchronized boolean hasAttempts(Connection connection, String prefix) {
        return readStates(connection, prefix).values().stream().anyMatch(period -> period.fence() > 0);
    }

    @Override
    public synchronized Map<String, JobRow> readFinished(Connection connection, String prefix) {
        Map<String, JobRow> rows = readStates(connection, prefix);
        rows.values().removeIf(row -> !row.is(RowState.Period.FINISHED));
        return rows;
    }

    @Override
    public synchronized Map<String, JobRow> readCalendars(Connection connection) {
        Map<String, JobRow> rows = readStates(connection, "");
        rows.values().removeIf(row -> !row.is(RowState.CALENDAR));
        return rows;
    }

    @Override
    public synchronized long readHighestFence(Connection connection) {
        return readStates(connection, "").values().stream().mapToLong(JobRow::fence).max().orElse(0);
    }

    @Override
    public synchronized void insert(Connection connection, String run, String part, JobRow row) {
        if (row.is(RowState.Part.TORN)) {
            marks.put(row, Thread.currentThread());
        }
        put(run, part, row);
    }

    @Override
    public synchronized void insertIfAbsent(Connection connection, String run, String part, JobRow row) {
        if (!rowsOf(run).containsKey(part)) {
            put(run, part, row);
        }
    }

    @Override
    public synchronized void countCommit(Connection connection, String run, String part) {
        JobRow row = rowsOf(run).get(part);
        put(run, part, row.withCommits(row.commits() + 1));
    }

    @Override
    public synchronized void writePosition(Connection connection, String run, String part, String position) {
        JobRow row = rowsOf(run).get(part);
        put(run, part, new JobRow(row.fence(), row.commits(), row.state(), position, row.basis(), row.fences()));
    }

    @Override
    public synchronized boolean replace(Connection connection, String run, String part, JobRow last, JobRow next) {
        return last.equals(rowsOf(run).get(part)) && put(run, part, next);
    }

    @Override
    public synchronized boolean lock(Connection connection, String run, String part, long fence) {
        return rowsOf(run).containsKey(part) && rowsOf(run).get(part).fence() == fence;
    }

    @Override
    public synchronized boolean raiseFence(Connection connection, String run, String part, long fence) {
        JobRow row = rowsOf(run).get(part);
        return row != null && row.fence() < fence && put(run, part,
                new JobRow(fence, row.commits(), row.state(), row.position(), row.basis(), row.fences()));
    }

    @Override
    public synchronized boolean delete(Connection connection, String run, String part) {
        return rowsOf(run).containsKey(part) && put(run, part, null);
    }

    @Override
    public void noteTables(Connection connection, String run) {}

    @Override
    public String findPlace(Connection connection) {
        return null;
    }

    @Override
    public boolean isLeftOver(Connection connection, String run) {
        return false;
    }

    @Override
    public boolean isOpenToOperators(Connection connection) {
        return false;
    }

    @Override
    public Set<String> findLeftovers(Connection connection, String prefix) {
        return Set.of();
    }

    @Override
    public synchronized void ended(boolean hasCommitted) {
        if (!hasCommitted) {
            undos.get().forEach(Runnable::run);
        }
        undos.remove();
        marks.values().removeIf(Thread.currentThread()::equals);
    }

    private boolean put(String run, String part, JobRow row) {
        JobRow before = rowsOf(run).get(part);
        undos.get().push(() -> rowsOf(run).compute(part, (key, now) -> before));
        rowsOf(run).compute(part, (key, now) -> row);
        return true;
    }

    private Map<String, JobRow> rowsOf(String run) {
        return runs.computeIfAbsent(run, key -> new HashMap<>());
    }
}
