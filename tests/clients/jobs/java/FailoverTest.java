package shop;

import static org.junit.jupiter.api.Assertions.assertThrows;

import java.sql.Connection;
import java.sql.DriverManager;
import leasehold.JobPeriod;
import leasehold.NotCommittedException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** DATABASE leads to another server once the table audit asks for that. The pool keeps its connections. */
class FailoverTest extends Books {
    private static void moveAddress() throws Exception {
        try (Connection old = DriverManager.getConnection(System.getenv("DATABASE"))) {
            old.createStatement().execute("INSERT INTO audit VALUES ('move')");
            while (!old.createStatement().executeQuery("SELECT 1 FROM audit WHERE job = 'moved'").next()) {
                Thread.sleep(20);
            }
        }
    }

    private void pay(JobPeriod job) {
        job.step("pay", () -> {
            royalties.page(0, 1000).forEach(one -> royalties.pay(name, one, job.fence()));
            moveAddress();
        });
    }

    @Test
    @Timeout(300)
    void outputThatOnlyTheFormerPrimaryHasFinishesNoPeriod() {
        assertSays("failed over", assertThrows(NotCommittedException.class, () -> royalties.settle(name, this::pay)));
    }
}
