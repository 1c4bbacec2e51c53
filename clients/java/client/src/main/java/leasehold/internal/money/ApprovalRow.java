package leasehold.internal.money;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;

/**
 * The rows in leasehold_job through which a release and the approval page know of each other.
 *
 * <p>A period's row counts its approvals and withdrawals. A release reads that count before it asks the application,
 * and its copy commits only if the count is still the same. The copy also writes its seal into the row, after which the
 * count cannot change for that seal. So either a withdrawal succeeds and no money leaves, or it is refused.
 */
final class ApprovalRow {
    private static final String COUNT = "count";
    private static final String OBSTACLE = "obstacle";
    private static final String INCOMPLETE = "incomplete";
    private static final JobRow NEW = JobRow.of(0, 0, RowState.Part.DONE);

    private final JobStore store;
    private final JobRow row;
    private final String obstacle;
    private final String incompleteSeal;

    ApprovalRow(Connection connection, JobStore sealedPeriod) throws SQLException {
        store = sealedPeriod.ofRun(runOf(sealedPeriod));
        Map<String, JobRow> parts = store.table().read(connection, store.run());
        row = parts.getOrDefault(COUNT, NEW);
        obstacle = Objects.toString(parts.getOrDefault(OBSTACLE, NEW).position(), "");
        incompleteSeal = Objects.toString(parts.getOrDefault(INCOMPLETE, NEW).position(), "");
    }

    /** In leasehold_statement, this run has the amounts of the latest approval, to show what a redo changes. */
    static String runOf(JobStore sealedPeriod) {
        return sealedPeriod.run().replaceFirst("/", "/~approval/");
    }

    /** Returns the kind of the transfers of each release that follows the job, by the release's name. */
    static Map<String, String> readReleases(Connection connection, JobStore job) throws SQLException {
        Map<String, String> kinds = new TreeMap<>();
        job.table().read(connection, releasesOf(job).run()).forEach((name, row) -> kinds.put(name, row.position()));
        return kinds;
    }

    static void registerRelease(Connection connection, JobStore job, String release, String transferKind)
            throws SQLException {
        if (!transferKind.equals(readReleases(connection, job).get(release))) {
            write(connection, releasesOf(job), release, transferKind);
        }
    }

    long count() {
        return row.commits();
    }

    /** Returns false if the seal is released, or if the row has changed since it was read. */
    boolean countDecision(Connection connection, String seal) throws SQLException {
        return !seal.equals(row.position()) && replace(connection, row.position());
    }

    /** Returns false if the page has stored a decision since the release read that count. */
    boolean markReleased(Connection connection, String seal, long seenCount) throws SQLException {
        if (seal.equals(row.position())) {
            return true;
        }
        if (count() != seenCount || !replace(connection, seal)) {
            return false;
        }
        store.hooks().bookTables().statements().delete(connection, store.run());
        return true;
    }

    /** Whether the page has some approvals of the seal, and needs more. */
    boolean lacksApprover(String seal) {
        return incompleteSeal.equals(seal);
    }

    /** An empty seal says that no approval is incomplete. */
    void writeIncomplete(Connection connection, String seal) throws SQLException {
        if (!incompleteSeal.equals(seal)) {
            write(connection, store, INCOMPLETE, seal);
        }
    }

    /** Returns the code with which the release has last waited, or "". It is null if it has not seen this result. */
    String readObstacle(Plan plan) {
        String prefix = plan.firstFence() + " ";
        return obstacle.startsWith(prefix) ? obstacle.substring(prefix.length()) : null;
    }

    void writeObstacle(Connection connection, Plan plan, String code) throws SQLException {
        write(connection, store, OBSTACLE, plan.firstFence() + " " + code);
    }

    private boolean replace(Connection connection, String seal) throws SQLException {
        store.table().insertIfAbsent(connection, store.run(), COUNT, NEW);
        return store.table().replace(connection, store.run(), COUNT, row, row.next(RowState.Part.DONE, seal));
    }

    private static JobStore releasesOf(JobStore job) {
        return job.ofRun(job.job().replaceFirst("/", "/~releases/"));
    }

    private static void write(Connection connection, JobStore store, String part, String text) throws SQLException {
        store.table().insertIfAbsent(connection, store.run(), part, NEW);
        store.table().writePosition(connection, store.run(), part, text);
    }
}
