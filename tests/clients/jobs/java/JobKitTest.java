package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import jakarta.persistence.EntityManager;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import leasehold.CheckFailedException;
import leasehold.Every;
import leasehold.Handler;
import leasehold.JobCalendar;
import leasehold.JobCall;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.LeaseLostException;
import leasehold.TestLeasehold;
import leasehold.spring.InProcessLeasehold;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;

/** A job in the kit, on H2 and with no broker. */
@SpringBootTest(properties = {"spring.batch.job.enabled=false", "logging.level.root=WARN"})
@InProcessLeasehold
class JobKitTest {
    @Autowired Distributor.Royalties royalties;
    @Autowired TestLeasehold kit;
    @Autowired JdbcTemplate jdbc;
    @Autowired EntityManager entities;
    private final List<Integer> positions = new ArrayList<>();
    private int failsAt = -1;

    @BeforeEach
    void fill() {
        jdbc.batchUpdate("DELETE FROM settled", "DELETE FROM contract",
                "INSERT INTO contract (id, rate) VALUES (1, 70), (2, 70), (3, 70)");
    }

    private void pay(JobPeriod job) {
        job.onStartOver(() -> royalties.discard("a"));
        job.inChunks(0, after -> {
            positions.add(after);
            royalties.page(after, 1).forEach(one -> royalties.pay("a", one, job.fence()));
            entities.flush();
            if (after == failsAt) {
                throw new ArithmeticException();
            }
            return after < 3 ? after + 1 : null;
        });
    }

    private void crashAndCallAgain(boolean isEdited) throws Exception {
        kit.crashAfter("settlement", "a/2026-06", 1);
        assertThrows(LeaseLostException.class, () -> royalties.settle("a", this::pay));
        failsAt = 1;
        assertThrows(ArithmeticException.class, () -> royalties.settle("a", this::pay));
        failsAt = -1;
        if (isEdited) {
            kit.editRows("settlement", "a/2026-06");
        }
        assertEquals(JobOutcome.FINISHED, royalties.settle("a", this::pay));
        assertEquals(JobOutcome.ALREADY_FINISHED, royalties.settle("a", this::pay));
        assertEquals(isEdited ? List.of(0, 1, 0, 1, 2, 3) : List.of(0, 1, 1, 2, 3), positions);
        assertEquals(3, jdbc.queryForObject("SELECT count(*) FROM settled", int.class));
    }

    @Test
    void aCalendarFollowsTheKitsTimeAndOperator() {
        jdbc.execute("CREATE TABLE IF NOT EXISTS earning (period varchar(20))");
        List<String> approved = new ArrayList<>(List.of("2026-06"));
        JobCall call = kit.client().job("a", JobCalendar.of(Every.MONTH, "2026-06", "UTC")).reads("contract/*")
                .output("earning.period").readyWhen(period -> approved.contains(period.name()));
        Handler<JobPeriod, RuntimeException> code = job -> {
            job.step("pay", () -> jdbc.update("INSERT INTO earning VALUES (?)", job.period()));
            job.check(() -> failsAt < 0);
        };
        kit.setTime(Instant.parse("2026-09-01T00:00:00Z"));
        failsAt = 0;
        assertThrows(CheckFailedException.class, () -> call.execute(code));
        failsAt = -1;
        kit.editRows("settlement", "a/2026-06");
        kit.retry("settlement", "a/2026-06");
        jdbc.update("INSERT INTO earning VALUES ('2026-06')"); // goes when the month starts over
        assertEquals(JobOutcome.NOT_READY, call.execute(code));
        assertEquals("waiting: its readiness function says no", kit.report("settlement", "a/2026-07"));
        kit.closePeriod("settlement", "a/2026-07");
        approved.add("2026-08");
        assertEquals(JobOutcome.FINISHED, call.execute(code));
        assertEquals(List.of("2026-06", "2026-08"),
                jdbc.queryForList("SELECT * FROM earning ORDER BY 1", String.class));
    }

    @Test
    void continues() throws Exception {
        crashAndCallAgain(false);
    }

    @Test
    @Transactional
    void continuesInTheTestsTransaction() throws Exception {
        crashAndCallAgain(false);
    }

    @Test
    @Transactional
    void startsOverInTheTestsTransaction() throws Exception {
        crashAndCallAgain(true);
    }
}
