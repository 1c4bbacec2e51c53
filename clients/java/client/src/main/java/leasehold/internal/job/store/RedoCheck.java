package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;

/** What a sealed job asks about the money that its period has sent already. */
public interface RedoCheck {
    /** The doubts about the plan's seal. There are none unless another seal of the period has been released. */
    List<String> findDoubts(Connection connection, JobStore period, Plan plan) throws SQLException;
}
