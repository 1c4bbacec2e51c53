package leasehold.internal.job.store;

import java.sql.Connection;
import leasehold.Lease;

/** Begins and ends a job's transactions, in the database of its output. Thread-safe. */
public interface Transactions {
    /** A transaction that has begun. */
    interface Open {
        Connection connection();

        /** Sends what the framework has buffered. Throws if the transaction can no longer commit. */
        default void flush() {}

        /** Tells whether the application's code has written in this transaction. It is true where that is unknown. */
        boolean hasWrites();

        /** Tells whether the client would see it if the application's code wrote in another transaction. */
        default boolean seesOthers() {
            return true;
        }
    }

    interface Work {
        void in(Open transaction) throws Exception;
    }

    /** Commits unless the work throws. The lease checks the commit; it may be null. */
    void run(Lease lease, Work work, boolean isInTest) throws Exception;
}
