package leasehold.internal.attempt;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Set;

/** What an attempt asks of its pin and watched queries. By default it has neither. */
public interface Checks {
    /** Keeps the rows frozen until it is closed. */
    interface Verdict extends AutoCloseable {
        Verdict NONE = () -> { };

        @Override
        void close();
    }

    /** The guarded rows or a watched query, as they were after the grant. Only a query has columns. */
    record Source(String name, String digest, List<String> columns) {}

    default List<Source> sources() {
        return List.of();
    }

    /** Whether a check has found a change. */
    default boolean haveChanged() {
        return false;
    }

    /** Whether that was the change of a watched query. */
    default boolean haveChangedWatch() {
        return false;
    }

    /** Whether it has a pin or a watched query. */
    default boolean exist() {
        return false;
    }

    default boolean haveWatches() {
        return false;
    }

    /** Whether only the holder can tell if the basis changed. */
    default boolean haveDigest() {
        return false;
    }

    /** Whether only {@link #conclude} sees a change that fired no trigger, as on MySQL. Elsewhere each commit does. */
    default boolean compareAtClose() {
        return false;
    }

    /** Whether lease_guard.verify knows the attempt. */
    default boolean verify() {
        return false;
    }

    default void afterBegin(Connection connection) throws SQLException {}

    /** Throws unless the work on these connections may commit. */
    default Verdict beforeCommit(Moment moment, Collection<Connection> used, Set<Moment.Fact> facts)
            throws SQLException {
        return Verdict.NONE;
    }

    /** For a transaction whose commit the client will not see. */
    default void atGate(Connection connection) throws SQLException {}

    /** Closes the pin. Returns the basis for the finish, or null. Throws LeaseLostException if it must not finish. */
    default String conclude(Set<Moment.Fact> facts) {
        return null;
    }

    /** For a job whose period is complete: closes the pin, and throws unless the server that has it is the primary. */
    default void confirmPrimary() {}

    /** Closes the pin without a verdict. */
    default void abandon() {}
}
