package leasehold;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;

/** A call that the gate admitted. It counts only once it has committed. The effect is null for a plain fence check. */
record Pass(String resource, String effect) {
    /** The passes whose effect key the connection does not see, as after a rollback to a savepoint. */
    static List<Pass> missing(Connection connection, List<Pass> passes) throws SQLException {
        List<Pass> effects = passes.stream().filter(pass -> pass.effect != null).toList();
        List<Pass> missing = new ArrayList<>();
        if (effects.isEmpty()) {
            return missing;
        }
        if (Dialect.of(connection) == Dialect.MYSQL) {
            String query = "SELECT 1 FROM lease_gate.effect WHERE resource = ? AND effect = ?";
            for (Pass pass : effects) {
                if (Dialect.query(connection, query, pass.resource, pass.effect).isEmpty()) {
                    missing.add(pass);
                }
            }
            return missing;
        }
        try (var query = connection.prepareStatement("""
                SELECT p.ord FROM unnest(?::text[], ?::text[]) WITH ORDINALITY p (resource, effect, ord)
                 WHERE NOT EXISTS (SELECT FROM lease_gate.effect e
                                    WHERE e.resource = p.resource AND e.effect = p.effect)""")) {
            query.setArray(1, connection.createArrayOf("text", effects.stream().map(Pass::resource).toArray()));
            query.setArray(2, connection.createArrayOf("text", effects.stream().map(Pass::effect).toArray()));
            for (ResultSet rows = query.executeQuery(); rows.next();) {
                missing.add(effects.get(rows.getInt(1) - 1));
            }
        }
        return missing;
    }

    @Override
    public String toString() {
        return effect == null ? "the gated write to " + resource : "the effect " + effect + " on " + resource;
    }
}
