package shop;

import static leasehold.JobOutcome.ALREADY_FINISHED;
import static leasehold.JobOutcome.FINISHED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.LocalDateTime;
import java.time.YearMonth;
import java.util.List;
import leasehold.BasisChangedException;
import leasehold.Every;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.spring.CurrentJob;
import leasehold.spring.LeasedJob;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.context.ApplicationContext;

/** Output without a column for the period's name, in the tables of test_outputs.py. June and July are owed. */
class OutputTest extends Earnings {
    private static final String LINES = "line.bill_id REFERENCES bill.id";
    private static ApplicationContext own;

    private int rate = 70;

    static class Billing {
        @LeasedJob(name = "#{#name}", every = Every.MONTH, first = JUNE, zone = "Asia/Seoul", columnZone = "UTC",
                reads = {}, output = {"bill WHERE y = :year AND m = :month", LINES},
                keep = "bill WHERE status = 'PAID'")
        public JobOutcome settle(String name, OutputTest test) {
            test.bill(CurrentJob.get());
            return null;
        }
    }

    @Override
    ApplicationContext application() {
        createTables();
        setDay("2024-08-01");
        own = own != null ? own : Distributor.start(new Class<?>[] {Monthly.class, Billing.class});
        return own;
    }

    @BeforeEach
    void emptyBills() {
        rate = 70;
        OTHER.batchUpdate("DELETE FROM line", "DELETE FROM bill");
    }

    /** Two bills, at the period's first and last second, with a line each. */
    private void bill(JobPeriod job) {
        YearMonth month = YearMonth.parse(job.period());
        job.inChunks(0, after -> {
            LocalDateTime at = (after == 0 ? job.start() : job.end().minusSeconds(1)).toLocalDateTime();
            int id = month.getMonthValue() * 10 + after;
            jdbc.update("INSERT INTO bill VALUES (?, ?, ?, ?, ?, 'OPEN', ?)", id, month.getYear(),
                    month.getMonthValue(), month.atEndOfMonth(), at, rate);
            jdbc.update("INSERT INTO line VALUES (?, ?)", id, rate);
            return after == 0 ? 1 : null;
        });
    }

    private static void assertRates(Integer... rates) {
        assertEquals(List.of(rates), OTHER.queryForList("SELECT rate FROM bill ORDER BY id", Integer.class));
        assertEquals(List.of(rates), OTHER.queryForList("SELECT rate FROM line ORDER BY bill_id", Integer.class));
    }

    @Test
    void aConditionAndItsChildrenAreRedoneWithoutTouchingTheNextPeriod() throws Exception {
        for (String condition : List.of("ends = :last_day", "at >= :start AND at < :end")) {
            emptyBills();
            String job = name + condition.length();
            var call = client.job(job, MONTHS.columnZone("UTC")).reads().output("bill WHERE " + condition, LINES);
            assertEquals(FINISHED, call.execute(this::bill));
            leasectl(List.of("start-over", "settlement/" + job + "/" + JUNE, "--discard", "--actor", "ann", "--reason",
                    "a test", "--app-database", System.getenv("APP_DATABASE")));
            rate = 60;
            assertEquals(FINISHED, call.execute(this::bill));
            assertRates(60, 60, 70, 70);
        }
    }

    @Test
    void keptRowsBlockARedoOfTheirPeriodAlone() throws Exception {
        Billing billing = beans.getBean(Billing.class);
        billing.settle(name, this);
        OTHER.update("UPDATE bill SET status = 'PAID' WHERE id = 60");
        rate = 60;
        operateOn(JULY, "start-over", "--discard");
        assertEquals(FINISHED, billing.settle(name, this));
        operateOn(JUNE, "start-over", "--discard");
        assertThrows(BasisChangedException.class, () -> billing.settle(name, this));
        assertListed(JUNE, "1 of its rows must be kept");
        operateOn(JUNE, "close", "--paid-elsewhere");
        assertEquals(ALREADY_FINISHED, billing.settle(name, this));
        assertRates(70, 70, 60, 60);
    }
}
