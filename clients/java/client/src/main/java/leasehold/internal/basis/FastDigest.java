package leasehold.internal.basis;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.stream.Stream;
import leasehold.internal.jdbc.Dialect;

/** The fast form of a watched query's digest on PostgreSQL. It finds accidental changes, so a seal must not use it. */
public final class FastDigest {
    /** Names the form, in a digest and in a job's record. */
    public static final String PREFIX = "h64:";
    /**
     * As in tests/clients/rules/fast_watch.sql. Times are hashed in UTC, so a session in another zone first stores the
     * rows. It hashes each row's text, because hash_record_extended gives the numerics 5 and -5 the same hash.
     */
    public static final String STATEMENT = """
            WITH lease_query AS NOT MATERIALIZED (
            {query}
            ), lease_watched AS MATERIALIZED (
              TABLE lease_query
            ), lease_zone AS MATERIALIZED (
              SELECT current_setting('TimeZone') AS own, set_config('TimeZone', 'UTC', true)
                FROM (SELECT count(*) FROM lease_watched) whole
            ), lease_sums AS MATERIALIZED (
              SELECT concat_ws(' ', count(*), sum(hashtextextended(ROW(lease_watched.*)::text, 0))) AS sums
                FROM lease_zone, lease_watched
            )
            SELECT CASE WHEN current_setting('TimeZone') IN ('UTC', 'Etc/UTC')
              THEN (SELECT concat_ws(' ', count(*), sum(hashtextextended(ROW(lease_query.*)::text, 0)))
                      FROM lease_query)
              ELSE (SELECT sums || left(set_config('TimeZone', own, true), 0) FROM lease_sums, lease_zone) END""";
    private static final String PROBE = """
            SELECT 1 WHERE current_setting('server_encoding') = 'UTF8'
               AND hashtextextended('Leasehold compares these rows', 0) = -3568341672918902166""";

    private FastDigest() {}

    /**
     * Whether the server can hash the query's rows, and gives the usual hashes. Those depend on its encoding and its
     * processor's byte order.
     */
    static boolean isAvailable(Query query, Connection connection) throws SQLException {
        return query.asSubquery(connection) != null && Dialect.value(connection, PROBE) != null;
    }

    static String read(Query query, Connection connection) throws SQLException {
        String statement = STATEMENT.replace("{query}", query.asSubquery(connection));
        return PREFIX + Dialect.value(connection, statement, query.parameters());
    }

    /** Reads a digest that is compared only with others from the same connection. */
    public static String readInAnyForm(Query query, Connection connection) throws SQLException {
        return isAvailable(query, connection) ? read(query, connection) : query.read(connection);
    }

    /** The name of the digest's form, which is empty for the form of {@link Digests}. */
    public static String prefixOf(String digest) {
        return digest.startsWith(PREFIX) ? PREFIX : "";
    }

    /** Whether a job's record has this word for an empty result, on any server. */
    public static boolean isOfNoRows(String stored) {
        return Stream.of(PREFIX + "0", "0", "0 " + "0".repeat(64)).map(FastDigest::toStored).anyMatch(stored::equals);
    }

    /** The word that a job's record has for a digest of either form. */
    static String toStored(String digest) {
        return prefixOf(digest) + Digests.hash(digest);
    }
}
