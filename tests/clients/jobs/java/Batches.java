package shop;

import java.util.List;
import java.util.UUID;
import leasehold.JobPeriod;
import org.springframework.batch.core.Job;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.JobParametersBuilder;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.launch.support.TaskExecutorJobLauncher;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.builder.SimpleStepBuilder;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.item.ItemReader;
import org.springframework.batch.item.ItemWriter;
import org.springframework.batch.item.support.ListItemReader;
import org.springframework.batch.repeat.RepeatStatus;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.task.SyncTaskExecutor;
import org.springframework.transaction.PlatformTransactionManager;

/** Builds and launches Spring Batch jobs whose items are ids. spring_builds.py migrates it to Spring Batch 6. */
record Batches(BeanFactory beans) {
    JobBuilder job() {
        return new JobBuilder("payout", beans.getBean(JobRepository.class));
    }

    /** In chunks of ten. */
    SimpleStepBuilder<Integer, Integer> step(String name, List<Integer> ids, ItemWriter<Integer> writer) {
        return step(name, new ListItemReader<>(ids), writer);
    }

    <T> SimpleStepBuilder<T, T> step(String name, ItemReader<T> reader, ItemWriter<T> writer) {
        return new StepBuilder(name, beans.getBean(JobRepository.class))
                .<T, T>chunk(10, beans.getBean(PlatformTransactionManager.class)).reader(reader).writer(writer);
    }

    Step tasklet(String name, JobPeriod.Action work) {
        return new StepBuilder(name, beans.getBean(JobRepository.class)).tasklet((share, context) -> {
            work.run();
            return RepeatStatus.FINISHED;
        }, beans.getBean(PlatformTransactionManager.class)).build();
    }

    /** The test kit's fences begin again in each test. */
    JobExecution launch(Job job, JobPeriod period) throws Exception {
        var launcher = new TaskExecutorJobLauncher();
        launcher.setJobRepository(beans.getBean(JobRepository.class));
        launcher.setTaskExecutor(new SyncTaskExecutor());
        launcher.afterPropertiesSet();
        var parameters = new JobParametersBuilder().addString("launch", UUID.randomUUID().toString());
        return launcher.run(job, parameters.addLong("fence", period.fence()).toJobParameters());
    }
}
