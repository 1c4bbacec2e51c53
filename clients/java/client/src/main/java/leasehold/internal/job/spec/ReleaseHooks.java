package leasehold.internal.job.spec;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;

/** What a release adds to the beginning and the completion of a period. The package money implements it. */
public interface ReleaseHooks {
    /**
     * What a release has enqueued.
     *
     * @param prefix the text with which the names of its transfers begin
     * @param lastKey the key of the transfer that was enqueued last, or null if there is none
     * @param count the number of transfers whose amount is not 0
     * @param totals their sum in each currency
     */
    record Summary(String kind, String prefix, String lastKey, long count, Map<String, BigDecimal> totals) {}

    /** Returns why the period must wait, or null. */
    String findObstacle(String period);

    /** Runs in the transaction that completes the period. */
    Summary summarize(Connection connection, String period) throws SQLException;
}
