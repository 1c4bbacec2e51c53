package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import javax.sql.DataSource;
import leasehold.BasisChangedException;
import leasehold.Handler;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.spring.LeasedJobListener;
import leasehold.spring.LeasedWriter;
import org.junit.jupiter.api.Test;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.JobParametersBuilder;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.explore.JobExplorer;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.launch.support.TaskExecutorJobLauncher;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.item.ExecutionContext;
import org.springframework.batch.item.ItemWriter;
import org.springframework.batch.item.database.builder.JpaPagingItemReaderBuilder;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.autoconfigure.batch.BatchDataSource;
import org.springframework.boot.autoconfigure.batch.BatchTransactionManager;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.task.SyncTaskExecutor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import shop.Distributor.Contract;

/** Spring Batch jobs under a job's period. spring_builds.py migrates it to Spring Batch 6. */
class BatchTest extends Books {
    String order = "c.id";
    boolean isWrapped = true;
    boolean skips;

    Step step(String step, long fence) {
        ItemWriter<Contract> writer = chunk -> {
            for (Contract contract : chunk) {
                positions.add(contract.id);
                royalties.pay(name, contract, fence);
                hook(contract.id);
            }
        };
        var builder = new StepBuilder(step, beans.getBean(JobRepository.class))
                .<Contract, Contract>chunk(size, beans.getBean(PlatformTransactionManager.class))
                .reader(new JpaPagingItemReaderBuilder<Contract>().name("contracts").pageSize(size)
                        .entityManagerFactory(beans.getBean(EntityManagerFactory.class))
                        .queryString("select c from Contract c order by " + order).build())
                .writer(isWrapped ? new LeasedWriter<Contract>(contract -> contract.id, writer) : writer);
        return (skips ? builder.faultTolerant().skip(ArithmeticException.class).skipLimit(9) : builder).build();
    }

    JobExecution launch(Function<JobBuilder, JobBuilder> options, Step step, long fence) throws Exception {
        var launcher = new TaskExecutorJobLauncher();
        launcher.setJobRepository(beans.getBean(JobRepository.class));
        launcher.setTaskExecutor(new SyncTaskExecutor());
        launcher.afterPropertiesSet();
        var job = options.apply(new JobBuilder("payout", beans.getBean(JobRepository.class))).start(step).build();
        var parameters = new JobParametersBuilder().addString("name", name.substring(3)).addLong("fence", fence);
        return launcher.run(job, parameters.toJobParameters());
    }

    JobOutcome settle(Handler<JobPeriod, Exception> code) throws Exception {
        return beans.getBean(Distributor.Launcher.class).settle(name, code);
    }

    void pay(JobPeriod job) throws Exception {
        launch(same -> same, step("pay", job.fence()), job.fence());
    }

    void payOrStartOver(JobPeriod job) throws Exception {
        job.onStartOver(this::discard);
        pay(job);
    }

    void payHalf() {
        failAt(25);
        assertThrows(NotCommittedException.class, () -> settle(this::pay));
        assertEquals(20, count());
        positions.clear();
    }

    @Test
    void aStepContinuesWithAnotherChunkSize() throws Exception {
        payHalf();
        size = 7;
        assertEquals(JobOutcome.FINISHED, settle(this::payOrStartOver));
        assertEquals(21, positions.get(0));
        assertEquals(JobOutcome.ALREADY_FINISHED, settle(this::pay));
        assertAllPaidAt(70);
    }

    @Test
    void aChangedBasisStartsOverOrLaunchesNothing() throws Exception {
        payHalf();
        setRate(60);
        assertThrows(BasisChangedException.class, () -> settle(this::pay));
        assertEquals(20, count());
        assertEquals(JobOutcome.FINISHED, settle(this::payOrStartOver));
        assertAllPaidAt(60);
    }

    @Test
    void otherItemsStartOver() throws Exception {
        payHalf();
        order = "c.id desc";
        assertEquals(JobOutcome.FINISHED, settle(this::payOrStartOver));
        assertEquals(1, discards);
        assertAllPaidAt(70);
    }

    @Test
    void aStepWithoutTheWriterStartsOver() throws Exception {
        isWrapped = false;
        payHalf();
        assertThrows(BasisChangedException.class, () -> settle(this::pay));
        assertEquals(JobOutcome.FINISHED, settle(this::payOrStartOver));
        assertAllPaidAt(70);
    }

    @Test
    void aChunkThatIsScannedAfterAContinuationLosesNothing() throws Exception {
        payHalf();
        size = 7;
        skips = true;
        failAt(21);
        assertEquals(JobOutcome.FINISHED, settle(this::pay));
        assertAllPaidAt(70);
    }

    @Test
    void aPartitionContinues() throws Exception {
        failAt(25);
        for (int attempt = 0; attempt < 2; attempt++) {
            try {
                settle(job -> launch(same -> same, new StepBuilder("all", beans.getBean(JobRepository.class))
                        .partitioner("pay", count -> Map.of("0", new ExecutionContext())).step(step("pay", job.fence()))
                        .build(), job.fence()));
            } catch (NotCommittedException failure) {
                assertEquals(0, attempt);
            }
        }
        assertAllPaidAt(70);
    }

    @Test
    void anExecutionThatAKillHasLeftIsEndedByTheNextAttempt() throws Exception {
        JobExecution[] killed = {null};
        failAt(25);
        assertThrows(NotCommittedException.class,
                () -> settle(job -> killed[0] = launch(same -> same, step("pay", job.fence()), job.fence())));
        killed[0].setStatus(BatchStatus.STARTED);
        killed[0].setEndTime(null);
        beans.getBean(JobRepository.class).update(killed[0]);
        var explorer = beans.getBean(JobExplorer.class);
        assertEquals(1, explorer.findRunningJobExecutions("payout").size());
        assertEquals(JobOutcome.FINISHED, settle(this::pay));
        assertEquals(0, explorer.findRunningJobExecutions("payout").size());
        assertAllPaidAt(70);
    }

    @Test
    void aRefusedCommitOfAFaultTolerantStepNamesItsCause() {
        assertNamesTheLostLease(() -> { });
    }

    @Test
    void aStepWhoseWriteFailsAfterTheLossOfItsLeaseNamesTheLoss() {
        assertNamesTheLostLease(() -> {
            throw new IllegalStateException("as from a fenced table whose pin has ended");
        });
    }

    private void assertNamesTheLostLease(Runnable afterLoss) {
        skips = true;
        JobExecution[] refused = {null};
        assertThrows(LeaseException.class, () -> settle(job -> {
            Lease lease = ReflectionTestUtils.<List<Lease>>invokeMethod(
                    Class.forName("leasehold.spring.SpringTransactions"), "leases").get(0);
            hooks.put(25, () -> {
                operate("release", "--fence", Long.toString(job.fence()));
                for (int i = 0; i < 1200 && lease.isHeld(); i++) {
                    Thread.sleep(50);
                }
                afterLoss.run();
            });
            refused[0] = launch(same -> same, step("pay", job.fence()), job.fence());
        }));
        List<Throwable> failures = refused[0].getAllFailureExceptions();
        assertTrue(failures.stream().anyMatch(LeaseException.class::isInstance), failures.toString());
    }

    @Test
    void aWriteThatFailsAtTheCommitOfAFaultTolerantStepIsNamed() {
        skips = true;
        hooks.put(25, () -> SharedEntityManagerCreator.createSharedEntityManager(
                beans.getBean(EntityManagerFactory.class)).persist(duplicateOfAContract()));
        String said = assertThrows(NotCommittedException.class, () -> settle(this::pay)).getMessage();
        assertTrue(said.toLowerCase().contains("duplicate"), said);
    }

    private static Contract duplicateOfAContract() {
        var contract = new Contract();
        contract.id = 1;
        return contract;
    }

    @Test
    void aLaunchWithoutTheFenceIsRefused() {
        assertSays("job.fence()", assertThrows(IllegalStateException.class,
                () -> settle(job -> launch(same -> same, step("pay", job.fence()), 0))));
    }

    /** The same with Batch's tables in a second database, and the listener of a plain run there. */
    static class Apart extends BatchTest {
        private static ApplicationContext apart;

        static class Metadata {
            @Bean(defaultCandidate = false)
            @BatchDataSource
            DataSource metadata() {
                var pool = new HikariDataSource();
                pool.setJdbcUrl(System.getenv("BATCH_DATABASE"));
                return pool;
            }

            @Bean(defaultCandidate = false)
            @BatchTransactionManager
            JdbcTransactionManager metadataManager(@Qualifier("metadata") DataSource source) {
                return new JdbcTransactionManager(source);
            }
        }

        @Override
        ApplicationContext application() {
            apart = apart != null ? apart
                    : Distributor.start(new Class<?>[] {Metadata.class}, "spring.batch.jdbc.initialize-schema=always");
            return apart;
        }

        private JobExecution launchAsRun() throws Exception {
            isWrapped = false;
            var listener = new LeasedJobListener(beans.getBean(JobExplorer.class),
                    job -> client.run("settlement", name).resources("contract/*"));
            ItemWriter<Contract> writer = chunk -> {
                for (Contract contract : chunk) {
                    royalties.pay(name, contract, listener.run().fence());
                    hook(contract.id);
                }
            };
            return launch(job -> job.listener(listener), new StepBuilder("pay", beans.getBean(JobRepository.class))
                    .<Contract, Contract>chunk(size, beans.getBean(PlatformTransactionManager.class))
                    .reader(new JpaPagingItemReaderBuilder<Contract>().name("contracts").pageSize(size)
                            .entityManagerFactory(beans.getBean(EntityManagerFactory.class))
                            .queryString("select c from Contract c order by c.id").build()).writer(writer).build(), 0);
        }

        @Test
        void aRunRestartsAfterAFailedChunk() throws Exception {
            failAt(25);
            assertEquals(BatchStatus.FAILED, launchAsRun().getStatus());
            assertEquals(BatchStatus.COMPLETED, launchAsRun().getStatus());
            assertAllPaidAt(70);
        }

        @Test
        void aRunDoesNotRestartAfterAFailureBetweenTheTwoCommits() throws Exception {
            var breaking = new TransactionSynchronization() {
                @Override
                public void beforeCommit(boolean isReadOnly) {
                    throw new ArithmeticException("the connection broke");
                }
            };
            hooks.put(25, () -> TransactionSynchronizationManager.registerSynchronization(breaking));
            launchAsRun();
            new JdbcTemplate(beans.getBean("metadata", DataSource.class)).batchUpdate(
                    "UPDATE BATCH_JOB_EXECUTION SET status = 'FAILED' WHERE status <> 'COMPLETED'",
                    "UPDATE BATCH_STEP_EXECUTION SET status = 'FAILED' WHERE status <> 'COMPLETED'");
            String failures = launchAsRun().getAllFailureExceptions().toString();
            assertTrue(failures.contains("commits apart from the chunks"), failures + count());
            assertEquals(20, count());
        }
    }
}
