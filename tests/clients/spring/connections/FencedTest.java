package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import java.sql.SQLException;
import java.util.stream.Stream;
import leasehold.LeaseLostException;
import leasehold.NotCommittedException;
import leasehold.Run;
import leasehold.RunBuilder;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.transaction.support.TransactionTemplate;

/** Payouts into a fenced table, whose trigger refuses the rows of a run that is not live. */
class FencedTest extends SharedApplication {
    private static final String INSERT = "INSERT INTO fenced (name, fence) VALUES (?, ?)";

    @Entity
    @Table(name = "fenced")
    public static class FencedLine {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        String name;
        long fence;
    }

    @BeforeAll
    static void fence() throws Exception {
        leasectl("guard", "fence", "fenced", "--column", "fence", "--app-database", System.getenv("APP_DATABASE"));
    }

    private static RunBuilder bare(String name) {
        return client.run("settlement", name).database(source);
    }

    private static void pay(Run run) {
        var line = new FencedLine();
        line.name = run.name();
        line.fence = run.fence();
        beans.getBean(TransactionTemplate.class).executeWithoutResult(status -> SharedEntityManagerCreator
                .createSharedEntityManager(beans.getBean(EntityManagerFactory.class)).persist(line));
    }

    @TestFactory
    Stream<DynamicTest> payoutsStopAtACancel() {
        return Stream.of("guarded rows", "no resources").map(covered -> DynamicTest.dynamicTest(covered, () -> {
            String own = contract();
            assertThrows(RuntimeException.class, () -> (covered.equals("no resources") ? bare(own)
                    : guarded(own, source)).execute(run -> {
                        pay(run);
                        OTHER.update(INSERT, own, run.fence());
                        cancel(own);
                        assertCause(SQLException.class,
                                assertThrows(DataAccessException.class, () -> OTHER.update(INSERT, own, run.fence())));
                        pay(run);
                    }));
            assertEquals(2, count(OTHER, "fenced", own));
        }));
    }

    @Test
    void anEmptyPinIsNoBasis() {
        assertThrows(IllegalStateException.class, () -> bare(name).execute(run -> {
            pay(run);
            throw new IllegalStateException("halfway");
        }));
        Run run = bare(name).start();
        pay(run);
        run.finish();
        assertNull(run.basis());
        assertThrows(DataAccessException.class, () -> OTHER.update(INSERT, name, run.fence()));
    }

    @Test
    void aRunWhoseEmptyPinWasRevokedDoesNotFinish() {
        assertThrows(LeaseLostException.class, () -> bare(name).execute(run -> OTHER
                .queryForList((IS_MYSQL ? "CALL" : "SELECT") + " lease_guard.revoke_pin(?)", "settlement/" + name)));
        bare(name).execute(run -> assertEquals(2, run.attempt()));
    }

    @Test
    void aRefusalThatTheWorkCatchesFailsTheAttempt() {
        assertThrows(NotCommittedException.class, () -> bare(name).execute(run -> {
            pay(run);
            assertThrows(DataAccessException.class, () -> new JdbcTemplate(source).update(INSERT, name, 1));
        }));
    }

    @Test
    void aRunWithoutResourcesStartsWithoutItsDatabase() {
        bare(name).database(new DriverManagerDataSource(URL.replaceFirst("\\?", "_absent?"))).execute(run -> { });
    }
}
