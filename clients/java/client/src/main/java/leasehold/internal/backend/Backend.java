package leasehold.internal.backend;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import leasehold.internal.job.store.JobHooks;
import leasehold.internal.job.store.RedoCheck;
import leasehold.internal.link.Pass;
import leasehold.internal.link.Transport;
import leasehold.internal.money.MoneyHooks;
import leasehold.internal.money.RedoDoubts;

/** What a client talks to: Kafka and the database or, in the test kit, a coordinator and a gate in this process. */
public interface Backend extends Transport, JobHooks, MoneyHooks {
    @Override
    default RedoCheck redoCheck() {
        return new RedoDoubts(releasedTables());
    }

    /** Whether the gate admits each pass. The predicate knows those of the holder's open transactions. */
    default Boolean[] admit(JsonNode grant, List<Pass> passes, Predicate<Pass> isPending) {
        throw new UnsupportedOperationException();
    }

    /** Leased work may write on this connection. */
    default void beforeWrite(Connection connection) throws SQLException {}

    default void committed(Set<Pass> passes) {}

    /** Throws as the database would for an invalid request. */
    default void checkRequest(String name, JsonNode data) throws SQLException {}

    /** Runs the action when the thread's transaction has committed. */
    default void afterCommit(Runnable action) {
        throw new UnsupportedOperationException();
    }
}
