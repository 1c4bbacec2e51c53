package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Inserts;
import leasehold.internal.jdbc.Interceptor;

/** The statements on leasehold_job, which records.md describes. The test kit keeps the rows in memory. */
public class JobTable {
    public static final String NAME = "leasehold_job";
    static final String COLUMNS = "run varchar(300), part varchar(160), fence bigint NOT NULL, "
            + "commits bigint NOT NULL, state varchar(10) NOT NULL, last_position text, basis text, fences %stext, "
            + "own_table bigint, newest_table bigint, PRIMARY KEY (run, part)";
    /**
     * A table's age is a number that grows with each table that is created. This query gives the age of leasehold_job,
     * the lowest among the application's tables, and the highest of all.
     */
    private static final String AGES = "SELECT MAX(CASE WHEN name = 'leasehold_job' THEN age END) AS own, "
            + "MIN(CASE WHEN LEFT(name, 10) <> 'leasehold_' THEN age END) AS oldest, MAX(age) AS newest FROM (%s) t";
    private static final Map<Dialect, String> TABLES = Map.of(
            Dialect.MYSQL, "SELECT table_name AS name, UNIX_TIMESTAMP(create_time) AS age "
                    + "FROM information_schema.tables WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'",
            Dialect.POSTGRESQL, "SELECT relname AS name, oid::bigint AS age FROM pg_class WHERE relkind = 'r' AND "
                    + "relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('leasehold_job'))");
    private static final String VALUES = "fence, commits, state, last_position, basis, fences";
    private static final String STATE = "fence, commits, state, NULL, NULL, NULL";
    private static final String WHERE = " WHERE run = ? AND part = ?";
    private static final String IS_LEFT_OVER = " AND own_table = a.own AND newest_table < a.oldest";
    private static final Set<String> MISSING = Set.of("42P01", "42501", "42S02", "42S04");
    private static final int MYSQL_DENIED = 1142;

    /** Tells whether the table exists, and this login may read it. */
    public boolean exists(Connection connection) throws SQLException {
        return canRead(connection, NAME);
    }

    /** Returns the rows of a run, by part. */
    public Map<String, JobRow> read(Connection connection, String run) throws SQLException {
        return select(connection, "part, " + VALUES, "run = ?", run);
    }

    /** Returns the own rows of these periods, by run. */
    public Map<String, JobRow> readPeriods(Connection connection, List<String> runs) throws SQLException {
        String marks = String.join(", ", Collections.nCopies(runs.size(), "?"));
        return select(connection, "run, " + VALUES, "part = '' AND run IN (" + marks + ")", runs.toArray());
    }

    /** Returns the periods whose runs have the prefix, by the rest of the name. The text columns are not read. */
    public Map<String, JobRow> readStates(Connection connection, String prefix) throws SQLException {
        return withoutPrefix(prefix,
                select(connection, "run, " + STATE, "part = '' AND run LIKE ? ESCAPE '!'", patternOf(prefix)));
    }

    /** As {@link #readStates}, with the text columns. */
    public Map<String, JobRow> readPositions(Connection connection, String prefix) throws SQLException {
        return withoutPrefix(prefix,
                select(connection, "run, " + VALUES, "part = '' AND run LIKE ? ESCAPE '!'", patternOf(prefix)));
    }

    /** Returns whether a period whose run has the prefix has been written under a fence. */
    public boolean hasAttempts(Connection connection, String prefix) throws SQLException {
        String condition = "part = '' AND fence > 0 AND run LIKE ? ESCAPE '!' LIMIT 1";
        return !select(connection, "run, " + STATE, condition, patternOf(prefix)).isEmpty();
    }

    /** Returns the finished periods whose runs have the prefix, by the rest of the name. Their plans are not read. */
    public Map<String, JobRow> readFinished(Connection connection, String prefix) throws SQLException {
        return withoutPrefix(prefix, select(connection, "run, fence, commits, state, NULL, basis, NULL",
                "part = '' AND state = 'finished' AND run LIKE ? ESCAPE '!'", patternOf(prefix)));
    }

    /** Returns the row of each job that has a calendar, by {@code kind/job}. */
    public Map<String, JobRow> readCalendars(Connection connection) throws SQLException {
        return select(connection, "run, " + VALUES, "part = '' AND state = 'calendar'");
    }

    /** Returns the highest fence of any run, or 0. */
    public long readHighestFence(Connection connection) throws SQLException {
        return Long.parseLong(Dialect.query(connection, "SELECT COALESCE(MAX(fence), 0) FROM " + NAME).get(0).get(0));
    }

    public void insert(Connection connection, String run, String part, JobRow row) throws SQLException {
        String sql = "INSERT INTO " + NAME + " (run, part, fence, commits, state, last_position, basis) "
                + "VALUES (?, ?, ?, ?, ?, ?, ?)";
        changeOneRow(connection, sql, run, part, row.fence(), row.commits(), row.state(), row.position(), row.basis());
    }

    /** Inserts a row without its text columns, unless the run has that part. */
    public void insertIfAbsent(Connection connection, String run, String part, JobRow row) throws SQLException {
        String sql = "INSERT INTO " + NAME + " (run, part, fence, commits, state) VALUES (?, ?, ?, ?, ?)";
        Inserts.unlessPresent(connection, sql, "run", run, part, row.fence(), row.commits(), row.state());
    }

    /** Adds one to the row's commits, whatever they are. */
    public void countCommit(Connection connection, String run, String part) throws SQLException {
        changeOneRow(connection, "UPDATE " + NAME + " SET commits = commits + 1" + WHERE, run, part);
    }

    /** Changes only the row's position. */
    public void writePosition(Connection connection, String run, String part, String position) throws SQLException {
        changeOneRow(connection, "UPDATE " + NAME + " SET last_position = ?" + WHERE, position, run, part);
    }

    /** Returns false unless the row still has the fence and the number of commits of {@code last}. */
    public boolean replace(Connection connection, String run, String part, JobRow last, JobRow next)
            throws SQLException {
        String sql = "UPDATE " + NAME + " SET commits = ?, state = ?, last_position = ?, basis = ?, fences = ?"
                + WHERE + " AND fence = ? AND commits = ?";
        return changeOneRow(connection, sql,
                next.commits(), next.state(), next.position(), next.basis(), next.fences(),
                run, part, last.fence(), last.commits());
    }

    /** Locks the row until the commit. Returns false unless it has the fence. */
    public boolean lock(Connection connection, String run, String part, long fence) throws SQLException {
        return Dialect.value(connection, "SELECT 1 FROM " + NAME + WHERE + " AND fence = ? FOR UPDATE", run, part,
                fence) != null;
    }

    /** Returns false unless the row had a lower fence. */
    public boolean raiseFence(Connection connection, String run, String part, long fence) throws SQLException {
        String sql = "UPDATE " + NAME + " SET fence = ?" + WHERE + " AND fence < ?";
        return changeOneRow(connection, sql, fence, run, part, fence);
    }

    public boolean delete(Connection connection, String run, String part) throws SQLException {
        return changeOneRow(connection, "DELETE FROM " + NAME + WHERE, run, part);
    }

    /** Notes in the period's row which tables exist, for {@link #isLeftOver}. */
    public void noteTables(Connection connection, String run) throws SQLException {
        String tables = TABLES.get(Dialect.of(connection));
        if (tables != null) {
            List<String> ages = Dialect.query(connection, AGES.formatted(tables)).get(0);
            if (ages.get(0) != null) {
                changeOneRow(connection, "UPDATE " + NAME + " SET own_table = ?, newest_table = ?" + WHERE,
                        Long.valueOf(ages.get(0)), Long.valueOf(ages.get(2)), run, JobStore.PERIOD);
            }
        }
    }

    /**
     * Tells whether all other tables were replaced after the period's last attempt. Restoring a dump that is older than
     * this table does that, and leaves the record ahead of the output.
     */
    public boolean isLeftOver(Connection connection, String run) throws SQLException {
        String tables = TABLES.get(Dialect.of(connection));
        if (tables == null) {
            return false;
        }
        String query = "SELECT 1 FROM " + NAME + ", (" + AGES.formatted(tables) + ") a" + WHERE + IS_LEFT_OVER;
        return Dialect.value(connection, query, run, JobStore.PERIOD) != null;
    }

    /** Finds the periods that are left over among the runs with the prefix, and returns the rest of their names. */
    public Set<String> findLeftovers(Connection connection, String prefix) throws SQLException {
        String tables = TABLES.get(Dialect.of(connection));
        if (tables == null) {
            return Set.of();
        }
        String query = "SELECT run, " + STATE + " FROM " + NAME + ", (" + AGES.formatted(tables) + ") a "
                + "WHERE part = '' AND run LIKE ? ESCAPE '!'" + IS_LEFT_OVER;
        return withoutPrefix(prefix, rowsOf(Dialect.query(connection, query, patternOf(prefix)))).keySet();
    }

    /** Tells whether leasectl can open this table. Otherwise a period is started over without it. */
    public boolean isOpenToOperators(Connection connection) throws SQLException {
        return Dialect.of(connection) != Dialect.OTHER;
    }

    /** Returns the {@link DatabaseIdentity} of the table's database, or null. */
    public String findPlace(Connection connection) throws SQLException {
        return DatabaseIdentity.of(connection);
    }

    /** A transaction that has used the methods above has ended on this thread. */
    public void ended(boolean hasCommitted) {}

    public static String definition(Dialect dialect) {
        return definition(NAME, COLUMNS, dialect);
    }

    /** Returns the statement that creates a table. In the columns, %s marks a text that may be long. */
    public static String definition(String name, String columns, Dialect dialect) {
        boolean isMysql = dialect == Dialect.MYSQL;
        return "CREATE TABLE IF NOT EXISTS " + name + " (" + columns.formatted(isMysql ? "medium" : "") + ")"
                + (isMysql ? " ENGINE = InnoDB COLLATE = utf8mb4_bin" : "");
    }

    /** On PostgreSQL this asks the catalog, because a failed statement would end the transaction. */
    public static boolean canRead(Connection connection, String table) throws SQLException {
        if (Dialect.of(connection) == Dialect.POSTGRESQL) {
            String query = "SELECT 1 WHERE has_table_privilege(to_regclass(?), 'SELECT')";
            return Dialect.value(connection, query, table) != null;
        }
        try {
            Dialect.query(connection, "SELECT 1 FROM " + table + " LIMIT 0");
            return true;
        } catch (SQLException error) {
            if (!isMissing(error)) {
                throw error;
            }
            return false;
        }
    }

    /** Tells whether the error says that a table does not exist, or is hidden from this login. */
    public static boolean isMissing(Throwable error) {
        return error instanceof SQLException sql
                && (MISSING.contains(String.valueOf(sql.getSQLState())) || sql.getErrorCode() == MYSQL_DENIED);
    }

    /** Removes the prefix from each run, and leaves out what LIKE has matched only by the column's collation. */
    protected static Map<String, JobRow> withoutPrefix(String prefix, Map<String, JobRow> byRun) {
        Map<String, JobRow> rows = new TreeMap<>();
        byRun.keySet().stream().filter(run -> run.startsWith(prefix))
                .forEach(run -> rows.put(run.substring(prefix.length()), byRun.get(run)));
        return rows;
    }

    private static String patternOf(String prefix) {
        return prefix.replaceAll("[!%_]", "!$0") + "%";
    }

    private static Map<String, JobRow> select(Connection connection, String columns, String condition, Object... values)
            throws SQLException {
        return rowsOf(Dialect.query(connection, "SELECT " + columns + " FROM " + NAME + " WHERE " + condition, values));
    }

    /** Returns the rows by the value of their first column. */
    private static Map<String, JobRow> rowsOf(List<List<String>> found) {
        Map<String, JobRow> rows = new TreeMap<>();
        for (List<String> row : found) {
            rows.put(row.get(0), new JobRow(Long.parseLong(row.get(1)), Long.parseLong(row.get(2)), row.get(3),
                    row.get(4), row.get(5), row.get(6)));
        }
        return rows;
    }

    /** Runs a statement that does not count as the application's write. Returns whether it has changed one row. */
    public static boolean changeOneRow(Connection connection, String sql, Object... values) throws SQLException {
        return Interceptor.exempt(() -> {
            try (PreparedStatement statement = connection.prepareStatement(sql)) {
                Dialect.bind(statement, values);
                return statement.executeUpdate() == 1;
            }
        });
    }
}
