package leasehold.internal.job.store;

import java.sql.Connection;
import leasehold.Lease;

/** Begins and ends a job's transactions, in the database of its output. Thread-safe. */
public interface Transactions {
    public interface Open {
        Connection connection();

        /** Sends what the framework has buffered. Throws if the transaction can no longer commit. */
        default void flush() {}

        /** Whether the user's code has written in it. True where that is unknown. */
        boolean hasWrites();

        /** Whether the client would see it if the user's code wrote in another transaction. */
        default boolean seesOthers() {
            return true;
        }
    }

    public interface Work {
        void in(Open transaction) throws Exception;
    }

    /** Commits unless the work throws. The lease checks the commit; it may be null. */
    void run(Lease lease, Work work, boolean isInTest) throws Exception;
}
