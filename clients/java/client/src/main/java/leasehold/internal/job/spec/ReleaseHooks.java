package leasehold.internal.job.spec;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;

/** What a job that is a release adds to the beginning and the end of a period. */
public interface ReleaseHooks {
    /** Why the period must wait, or null. */
    String findObstacle(String period);

    /** The members of the period's plan that its result publishes. */
    ObjectNode conclude(Connection connection, String period) throws SQLException;
}
