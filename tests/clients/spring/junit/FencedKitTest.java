package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import leasehold.Run;
import leasehold.TestLeasehold;
import leasehold.spring.CurrentRun;
import leasehold.spring.InProcessLeasehold;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.transaction.AfterTransaction;
import org.springframework.transaction.annotation.Transactional;

/** The kit beside a fenced table, which knows none of its runs. */
@SpringBootTest
@InProcessLeasehold
class FencedKitTest {
    @Autowired Shop.Work work;
    @Autowired TestLeasehold kit;
    @Autowired JdbcTemplate jdbc;

    /** The kit's mark stays on a session, and must not carry the next test. */
    @AfterEach
    @AfterTransaction
    void reconnect() throws SQLException {
        jdbc.getDataSource().unwrap(HikariDataSource.class).getHikariPoolMXBean().softEvictConnections();
    }

    private Object pay() {
        return jdbc.update("INSERT INTO payout VALUES (?)", CurrentRun.get().fence());
    }

    private static int pay(Connection connection, Run run) throws SQLException {
        return connection.createStatement().executeUpdate("INSERT INTO payout VALUES (" + run.fence() + ")");
    }

    private static Connection connect() throws SQLException {
        return DriverManager.getConnection(System.getenv("SPRING_DATASOURCE_URL"));
    }

    @Test
    void aTransactionPays() throws Exception {
        assertEquals(1, work.own("a", this::pay));
    }

    @Test
    void aStatementPaysByItself() throws Exception {
        assertEquals(1, work.leased("a", this::pay));
    }

    @Test
    @Transactional
    void theTestsTransactionPays() throws Exception {
        assertEquals(1, work.own("a", this::pay));
    }

    @Test
    void aDriversConnectionPays() throws SQLException {
        Run run = kit.run("settlement", "a");
        try (Connection first = connect(); Connection second = connect()) {
            assertEquals("LE101", assertThrows(SQLException.class, () -> pay(first, run)).getSQLState());
            run.transaction(first, connection -> assertEquals(1, pay(connection, run)));
            second.setAutoCommit(false);
            run.gate(second);
            assertEquals(1, pay(second, run));
        }
    }

    @Test
    void aRowWithoutItsFenceIsStillRefused() {
        for (String fence : new String[] {"NULL", "0"}) {
            var refusal = assertThrows(DataAccessException.class,
                    () -> work.own(fence, () -> jdbc.update("INSERT INTO payout VALUES (" + fence + ")")));
            assertEquals("LE101", ((SQLException) refusal.getMostSpecificCause()).getSQLState());
        }
    }
}
