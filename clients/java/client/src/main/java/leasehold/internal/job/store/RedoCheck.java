package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import leasehold.internal.text.Reason;

/** What a sealed job asks about the money that its period has sent already. */
public interface RedoCheck {
    /** Returns the doubts about the plan's seal. There are none unless it is redone, or its job is new. */
    List<Reason> findDoubts(Connection connection, JobStore period, Plan plan) throws SQLException;

    /** Tells whether the period has paid that payee, so that a redo sends nothing more. */
    boolean hasPaid(Connection connection, String run, String payee) throws SQLException;
}
