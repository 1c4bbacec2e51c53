package leasehold.internal.job.store;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Clock;
import java.time.Instant;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.job.spec.JobOutline;

/** What the test kit replaces or observes in a job. */
public interface JobHooks {
    /** Tells whether the test kit is the coordinator. The database then has no guard or gate. */
    default boolean isInProcess() {
        return false;
    }

    default JobTable jobTable() {
        return new JobTable();
    }

    default OutboxTable outboxTable() {
        return new OutboxTable();
    }

    default BookTables bookTables() {
        return BookTables.IN_DATABASE;
    }

    RedoCheck redoCheck();

    /** Returns the time that decides which periods are due. */
    default Instant now(Clock clientClock) {
        return clientClock.instant();
    }

    /** Returns a text that takes the place of the digest of a run's guarded rows. */
    default String basisOf(JsonNode grant) {
        return "";
    }

    /** The job's run has no chunk, because it begins or has discarded its output. */
    default void beforeFirstChunk(String run, Transactions database, JobOutline outline) {}

    /** A job's code is about to run this query. A check's transaction also counts as a chunk. */
    default void beforeRead(String sql, boolean isInChunk) {}

    default void beforeCommit(ChunkEnd chunk) {}

    /** A chunk of the job's run has committed. */
    default void afterChunk(String run) {}

    /** Tells whether the thread's transaction is one that a test began, and will roll back. */
    default boolean isInTestTransaction() {
        return false;
    }
}
