package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import leasehold.Handler;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.NotCommittedException;
import leasehold.spring.LeasedWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.batch.item.ItemWriter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.TransactionTemplate;

/** A chunk of Spring Batch whose writer returns, although a service inside it has marked it for rollback. */
class RollbackOnlyTest extends Shapes {
    private static final List<Integer> IDS = IntStream.rangeClosed(1, 40).boxed().toList();

    private Handler<JobPeriod, Exception> launch(ItemWriter<Integer> writer, boolean isTolerant) {
        var batches = new Batches(beans);
        return job -> batches.launch(batches.job().start(!isTolerant ? batches.step("pay", IDS, writer).build()
                : batches.step("pay", IDS, writer).faultTolerant().skip(RuntimeException.class).skipLimit(9).build())
                .build(), job);
    }

    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false"})
    void itIsNotDropped(boolean isWrapped, boolean isTolerant) throws Exception {
        var isBroken = new AtomicBoolean(true);
        var service = new TransactionTemplate(beans.getBean(PlatformTransactionManager.class));
        ItemWriter<Integer> writer = chunk -> {
            chunk.forEach(this::pay);
            if (chunk.getItems().contains(15) && isBroken.getAndSet(false)) {
                service.executeWithoutResult(TransactionStatus::setRollbackOnly);
            }
        };
        var code = launch(isWrapped ? new LeasedWriter<Integer>(id -> id, writer) : writer, isTolerant);
        reset();
        String error = assertThrows(NotCommittedException.class, () -> job("payout.period").execute(code),
                () -> "paid " + sum("amount", "payout")).getMessage();
        assertTrue(error.matches(".*step 'pay' failed.*(rollback|Unable to process).*") || isTolerant, error);
        assertEquals(JobOutcome.FINISHED, job("payout.period").execute(code));
        assertEquals(2800, sum("amount", "payout"));
    }

    @Test
    void aSkippedItemIsNoDrop() throws Exception {
        reset();
        assertEquals(JobOutcome.FINISHED, job("payout.period").execute(launch(chunk -> {
            if (chunk.getItems().contains(15)) {
                throw new ArithmeticException();
            }
            chunk.forEach(this::pay);
        }, true)));
        assertEquals(2730, sum("amount", "payout"));
    }
}
