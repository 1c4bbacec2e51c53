package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.ObjectMapper;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import java.io.StringReader;
import java.sql.Connection;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import leasehold.LeaseLostException;
import leasehold.Permit;
import leasehold.Run;
import org.hibernate.SessionFactory;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.postgresql.PGConnection;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.util.SerializationUtils;

/** Routes by which a cancelled holder might write, although it has not heard of the cancel. */
class RoutesTest extends SharedApplication {
    interface Way {
        void pay(Run run) throws Exception;
    }

    @Entity
    @Table(name = "payout")
    public static class Line {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        String name;

        static Line of(Run run) {
            var line = new Line();
            line.name = run.name();
            return line;
        }
    }

    private static Way inOwnTransaction(String... statements) {
        return run -> {
            try (Connection connection = source.getConnection()) {
                connection.setAutoCommit(false);
                for (String sql : statements) {
                    connection.createStatement().execute(sql.replace("?", "'" + run.name() + "'"));
                }
            }
        };
    }

    private static void payWithPermit(Permit permit) throws Exception {
        try (Connection connection = OTHER.getDataSource().getConnection()) {
            connection.setAutoCommit(false);
            assertTrue(permit.once(connection, UUID.randomUUID().toString()));
            connection.createStatement().execute(PAY.replace("?", "'" + permit.name() + "'"));
            connection.commit();
        }
    }

    private static Map<String, Way> ways() {
        var entities = beans.getBean(EntityManagerFactory.class);
        var jdbc = new JdbcTemplate(source);
        Map<String, Way> ways = new HashMap<>();
        ways.put("identity, stateless session", run -> entities.unwrap(SessionFactory.class)
                .inStatelessTransaction(session -> session.insert(Line.of(run))));
        ways.put("identity, own entity manager", run -> {
            try (var own = entities.createEntityManager()) {
                own.getTransaction().begin();
                own.persist(Line.of(run));
                own.getTransaction().commit();
            }
        });
        ways.put("function in a condition", run -> jdbc.queryForList("SELECT 1 FROM fx WHERE pay(?) = 1", run.name()));
        ways.put("commit as text", inOwnTransaction(PAY, "COMMIT"));
        if (!IS_MYSQL) {
            ways.put("comment in a common table expression",
                    run -> jdbc.queryForList("WITH p AS (/* pay */ " + PAY + " RETURNING 1) TABLE p", run.name()));
            ways.put("copy, in a transaction", run -> {
                try (Connection connection = source.getConnection()) {
                    connection.setAutoCommit(false);
                    connection.unwrap(PGConnection.class).getCopyAPI()
                            .copyIn("COPY payout (name) FROM STDIN", new StringReader(run.name()));
                    connection.commit();
                }
            });
        }
        return ways;
    }

    @TestFactory
    Stream<DynamicTest> nothingCommitsAfterACancel() {
        return ways().entrySet().stream().map(way -> DynamicTest.dynamicTest(way.getKey(), () -> {
            String own = contract();
            assertCause(LeaseLostException.class, assertThrows(Exception.class, () -> guarded(own, source)
                    .execute(run -> {
                        way.getValue().pay(run);
                        cancel(own);
                        way.getValue().pay(run);
                    })));
            assertEquals(1, count(OTHER, "payout", own));
        }));
    }

    @Test
    void aPermitVerifiesThePin() throws Exception {
        Run run = guarded(name, source).start();
        var json = new ObjectMapper();
        Permit permit = SerializationUtils.clone(json.readValue(json.writeValueAsBytes(run.permit()), Permit.class));
        payWithPermit(permit);
        cancel(name);
        assertThrows(LeaseLostException.class, () -> payWithPermit(permit));
        assertEquals(1, count(OTHER, "payout", name));
        assertThrows(LeaseLostException.class, run::finish);
    }

    @Test
    void aPermitOfARunWithoutAPinNeedsOnlyTheGate() throws Exception {
        client.run("settlement", name).execute(run -> payWithPermit(run.permit()));
        assertEquals(1, count(OTHER, "payout", name));
    }

    @Test
    void aPermitWithoutHasPinHasNone() throws Exception {
        var permit = new Permit("settlement", "june", 7, new UUID(0, 1), 1);
        assertFalse(permit.hasPin());
        assertEquals(permit, new ObjectMapper().readValue("""
                {"kind": "settlement", "name": "june", "fence": 7, "generation": 1,
                 "claimId": "00000000-0000-0000-0000-000000000001"}""", Permit.class));
    }
}
