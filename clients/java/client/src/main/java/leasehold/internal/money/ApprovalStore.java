package leasehold.internal.money;

import java.sql.Connection;
import java.util.List;

/** The application's own rows of approvals. Each method works in the connection's open transaction. */
public interface ApprovalStore {
    /** Returns how many people must approve a seal. */
    int needed();

    /** Returns the different names, sorted. */
    List<String> readApprovers(Connection connection, String seal);

    void add(Connection connection, String seal, String approver);

    void delete(Connection connection, String seal);
}
