package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Targets;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.spec.BasisSpec;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.Plan;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Compares the tables that a period's chunks have used with those that its job protects and discards. */
public record TableProtectionCheck(JobStore store, JobSpec spec) {
    /** This lists the tables with a trigger of the application's, and * if MySQL hides triggers from this login. */
    private static final String TRIGGERED_MYSQL = """
            SELECT event_object_table FROM information_schema.triggers
             WHERE event_object_schema = DATABASE() AND LEFT(trigger_name, 12) <> 'lease_guard_'
            UNION SELECT '*' FROM dual WHERE LOCATE('MariaDB', VERSION()) = 0 AND NOT EXISTS (
              SELECT 1 FROM (SELECT grantee, privilege_type FROM information_schema.user_privileges
                             UNION SELECT grantee, privilege_type FROM information_schema.schema_privileges
                                    WHERE DATABASE() LIKE table_schema) p
               WHERE privilege_type = 'TRIGGER' AND REPLACE(grantee, CHAR(39 USING ascii), '') = CURRENT_USER())""";
    /** A view has a lock too, and a write locks the tables at the other end of its foreign keys as if it read them. */
    private static final String SEEMINGLY_READ_MYSQL = """
            SELECT table_name, NULL FROM information_schema.views WHERE table_schema = DATABASE()
            UNION SELECT table_name, referenced_table_name FROM information_schema.key_column_usage
             WHERE table_schema = DATABASE() AND referenced_table_name IS NOT NULL""";

    /**
     * Returns the tables that the chunks have read, but not written, and in which an edit would go unnoticed.
     *
     * @param namedReads from the text of the chunks' queries, which shows what the locks leave in doubt or hide
     */
    Set<String> findUnprotected(TableUsage usage, Set<String> namedReads) {
        Set<String> suspects = withoutDeclared(usage.reads());
        if (!store.hooks().isInProcess()) {
            withoutDeclared(namedReads).stream().filter(TableUsage::isApplicationTable).forEach(suspects::add);
        }
        suspects.removeAll(usage.writes());
        if (!suspects.isEmpty()) {
            suspects.removeAll(spec.basis().watchedTables());
        }
        if (!suspects.isEmpty() && spec.hasEarlierJob()) {
            Plan earlier = Plan.of(store.ofRun(spec.earlierRun()).readPeriod());
            suspects.removeAll(earlier.output(spec.period().name()).tables());
        }
        if (!suspects.isEmpty()) {
            JobStore guarded = store.inDatabase(spec.basis().database());
            guarded.transactUnleased(connection -> removeProtected(suspects, connection));
        }
        if (!suspects.isEmpty()) {
            store.transactUnleased(connection -> {
                Set<String> certain = new TreeSet<>(usage.reads());
                removeSeeminglyRead(certain, connection, usage.writes());
                certain.addAll(findBaseTables(connection, namedReads));
                suspects.retainAll(certain);
            });
        }
        return suspects;
    }

    /**
     * Describes what the chunks' code has updated only in other transactions, or returns null. A JPA reader also saves
     * an entity that the chunk has merged, which is harmless. So the chunks' own writes must all be known.
     */
    Reason findUpdatedApart(Set<String> updated, TableUsage usage) {
        Set<String> suspects = withoutDeclared(updated);
        suspects.removeAll(usage.writes());
        if (suspects.isEmpty() || !usage.hasAllWrites()) {
            return null;
        }
        return Messages.UPDATED_APART.reason(String.join(", ", suspects));
    }

    /**
     * Describes what the chunks have written and the discard has not, or returns null. Call it in the discard's
     * transaction, after the discard.
     */
    public Reason findUndiscarded(Connection connection, TableUsage ofChunks) throws SQLException {
        Set<String> suspects = withoutDeclared(ofChunks.writes());
        if (suspects.isEmpty()) {
            return null;
        }
        TableUsage ofDiscard = TableUsage.find(connection, store.job());
        if (ofDiscard == null) {
            return null;
        }
        suspects.removeAll(ofDiscard.writes());
        if (suspects.isEmpty()) {
            return null;
        }
        return Messages.UNDISCARDED_WRITE.reason(String.join(", ", suspects), "onStartOver");
    }

    /**
     * Tells whether the server has hidden which tables were written, and the chunks' statements leave room for a write
     * that the discard has missed. Call it in the discard's transaction, after the discard.
     */
    public boolean isBlind(Connection connection, PartNote ofChunks) throws SQLException {
        if (!ofChunks.wrote() || store.hooks().isInProcess() || Dialect.of(connection) == Dialect.OTHER) {
            return false;
        }
        if (TableUsage.find(connection, store.job()) != null) {
            return false;
        }
        TableUsage usage = ofChunks.tables();
        Set<String> suspects = withoutDeclared(usage.writes());
        suspects.removeAll(TableUsage.ofStatements(connection).writes());
        return !usage.hasAllWrites() || !suspects.isEmpty() || mayHaveTrigger(connection, usage.writes());
    }

    /** Returns a hint for the error about a changed watched query. It is empty unless the chunks write its tables. */
    public String findOwnChange(TableUsage usage) {
        Set<String> both = new TreeSet<>(usage.writes());
        both.retainAll(spec.basis().watchedTables());
        return both.isEmpty() ? "" : Messages.OWN_CHANGE.of(String.join(", ", both));
    }

    private static boolean mayHaveTrigger(Connection connection, Set<String> tables) throws SQLException {
        if (Dialect.of(connection) != Dialect.MYSQL) {
            return false;
        }
        return Dialect.query(connection, TRIGGERED_MYSQL).stream()
                .map(row -> TableUsage.bareName(row.get(0)))
                .anyMatch(table -> table.equals("*") || tables.contains(table));
    }

    /** Leaves out the job's output and its exempt tables. */
    private Set<String> withoutDeclared(Set<String> tables) {
        Set<String> rest = new TreeSet<>(tables);
        rest.removeAll(spec.output().tables());
        rest.remove(Targets.UNSEEN);
        rest.removeAll(spec.basis().exemptTables());
        return rest;
    }

    private void removeProtected(Set<String> suspects, Connection connection) throws SQLException {
        suspects.removeAll(BasisSpec.findGuarded(connection, spec.basis().guardTypes().get()));
        if (suspects.isEmpty()) {
            return;
        }
        for (Query query : spec.basis().watches().get()) {
            // Planning a query locks the tables behind its views, which shows that they are watched.
            Dialect.query(connection, "EXPLAIN " + query.sql(), query.parameters());
            TableUsage planned = Objects.requireNonNullElse(TableUsage.find(connection, store.job()), TableUsage.NONE);
            suspects.removeAll(planned.reads());
        }
    }

    /** Returns the names that are tables of the job's database, and not views, aliases or functions. */
    private static List<String> findBaseTables(Connection connection, Set<String> names) throws SQLException {
        String schema = Dialect.of(connection) == Dialect.MYSQL ? "DATABASE()" : "CURRENT_SCHEMA";
        String query = "SELECT table_name FROM information_schema.tables WHERE table_type = 'BASE TABLE' "
                + "AND table_schema = " + schema;
        return Dialect.query(connection, query).stream()
                .map(row -> TableUsage.bareName(row.get(0)))
                .filter(names::contains)
                .toList();
    }

    private static void removeSeeminglyRead(Set<String> suspects, Connection connection, Set<String> writes)
            throws SQLException {
        if (Dialect.of(connection) != Dialect.MYSQL) {
            return;
        }
        for (List<String> row : Dialect.query(connection, SEEMINGLY_READ_MYSQL)) {
            List<String> tables = row.stream().filter(Objects::nonNull).map(TableUsage::bareName).toList();
            boolean isView = tables.size() == 1;
            if (isView || tables.stream().anyMatch(writes::contains)) {
                tables.forEach(suspects::remove);
            }
        }
    }
}
