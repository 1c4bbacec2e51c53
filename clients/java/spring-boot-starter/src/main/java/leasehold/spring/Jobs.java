package leasehold.spring;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.Permit;
import leasehold.Transaction;
import leasehold.Transaction.Outcome;
import leasehold.internal.job.period.PeriodWork;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.autoproxy.AbstractBeanFactoryAwareAdvisingPostProcessor;
import org.springframework.aop.support.NameMatchMethodPointcutAdvisor;
import org.springframework.aop.support.RootClassFilter;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;

/**
 * The leases of running Spring Batch jobs. A job that leased work launches counts as one of its transactions, on
 * whatever thread it runs. The job repository tells when a job begins and ends, as a listener may be skipped.
 * Another process that runs one of its steps, such as a remote partition, finds the permits in the job's context.
 */
final class Jobs {
    /** Keys of a job's execution context, which name the grant that its steps ran under. */
    static final String GENERATION = "leasehold.generation";
    static final String ATTEMPT = "leasehold.attempt";
    /** Followed by the execution's id, because a restart inherits the context. */
    private static final String PERMITS = "leasehold.permits.";
    private static final String OF_PERIOD = "leasehold.period";
    private static final ObjectMapper JSON = new ObjectMapper();

    private record Holder(Lease lease, Runnable onEnd) {}

    /** Marks the holders that stand for another process's lease, and last for one step. */
    private static final Runnable REMOTE = () -> { };

    // By identity, because the ids of two repositories may be equal.
    private static final Map<Object, List<Holder>> HOLDERS = Collections.synchronizedMap(new IdentityHashMap<>());

    private Jobs() {}

    /** Advises the job repositories. */
    static final class PostProcessor extends AbstractBeanFactoryAwareAdvisingPostProcessor {
        PostProcessor(ObjectProvider<Leasehold> client, BeanFactory beans) {
            var watch = new NameMatchMethodPointcutAdvisor((MethodInterceptor) call -> watch(call, client, beans));
            watch.setMappedNames("createJobExecution", "add", "createStepExecution", "update",
                    "updateExecutionContext");
            watch.setClassFilter(new RootClassFilter(JobRepository.class));
            advisor = watch;
            setBeforeExistingAdvisors(true);
            setProxyTargetClass(true);
        }
    }

    static void add(Execution execution, Lease lease, Runnable onEnd) {
        HOLDERS.computeIfAbsent(execution.job(), key -> new CopyOnWriteArrayList<>()).add(new Holder(lease, onEnd));
    }

    /** Idempotent. The innermost lease ends first, because its ending may fail the job. */
    static void end(Execution execution) {
        List<Holder> holders = HOLDERS.remove(execution.job());
        if (holders == null) {
            return;
        }
        execution.unwrapRefusals();
        holders.stream().filter(one -> one.onEnd != REMOTE).forEach(one -> execution.nameLossOf(one.lease));
        for (int i = holders.size(); i > 0; i--) {
            holders.get(i - 1).onEnd.run();
        }
    }

    static List<Lease> leasesOfStep() {
        Execution execution = Execution.ofStep();
        return execution == null ? List.of()
                : HOLDERS.getOrDefault(execution.job(), List.of()).stream().map(Holder::lease).toList();
    }

    static boolean isFailedJob(Object result) {
        Execution execution = Execution.of(result);
        return execution != null && execution.status() != BatchStatus.COMPLETED;
    }

    static void failOnError(Execution execution, Runnable ending) {
        try {
            ending.run();
        } catch (LeaseException error) { // Spring Batch would only log it
            execution.fail(error);
        }
    }

    private static Object watch(MethodInvocation call, ObjectProvider<Leasehold> client, BeanFactory beans)
            throws Throwable {
        String method = call.getMethod().getName();
        Object repository = ((ProxyMethodInvocation) call).getProxy();
        Execution updated = Execution.of(call.getArguments()[0]);
        if (method.startsWith("update") && updated == null) {
            if (method.equals("update")) {
                followStep(call.getArguments()[0], client);
            }
            StepOutput.beforeSaving(call.getArguments()[0]);
            return SplitCommits.around(call, Execution.ofStep(call.getArguments()[0]), repository);
        }
        if (method.equals("update") && !updated.isRunning()) {
            end(updated);
            SplitCommits.end(updated, repository);
        }
        if (method.equals("createJobExecution")) {
            StepOutput.beforeLaunch(call.getArguments());
        }
        Execution begun = Execution.ofNewStep(call);
        if (begun != null && HOLDERS.containsKey(begun.job())) {
            SplitCommits.refuseRestart(begun);
            share(begun, repository, beans);
        }
        Object result = call.proceed();
        Execution created = Execution.of(result);
        if (created != null) {
            SpringTransactions.leases().forEach(lease -> launch(created, lease));
        }
        return result;
    }

    /** Spring Batch would save the job's context only after the first step, too late for a crash or a partition. */
    private static void share(Execution execution, Object repository, BeanFactory beans) throws IOException {
        List<Holder> holders = HOLDERS.get(execution.job());
        if (execution.get(PERMITS + execution.id(), String.class) == null) {
            execution.put(PERMITS + execution.id(), JSON.writeValueAsString(
                    holders.stream().map(one -> Transaction.permitOf(one.lease)).filter(Permit::hasPin).toList()));
            Optional<PeriodWork> ofJob =
                    holders.stream().map(holder -> PeriodWork.of(holder.lease)).filter(Objects::nonNull).findFirst();
            ofJob.ifPresent(period -> {
                execution.put(OF_PERIOD, true);
                DeadExecutions.succeed(execution, period.run(), repository, beans);
            });
            execution.saveContext(repository);
        }
    }

    /** A step whose job was loaded from the repository is under the leases of the process that launched that. */
    private static void followStep(Object step, ObjectProvider<Leasehold> client) throws IOException {
        Execution execution = Execution.ofStep(step);
        List<Holder> holders = HOLDERS.get(execution.job());
        if (holders == null && Execution.isRunningStep(step)) {
            if (execution.get(OF_PERIOD, Boolean.class) != null) {
                throw new IllegalStateException("a step under a @LeasedJob must run in that method's process; give "
                        + "other processes their work with JobPeriod.part");
            }
            String permits = Objects.toString(execution.get(PERMITS + execution.id(), String.class), "[]");
            for (Permit permit : JSON.readValue(permits, Permit[].class)) {
                add(execution, Transaction.leaseOf(client.getObject(), permit), REMOTE);
            }
        } else if (holders != null && holders.get(0).onEnd == REMOTE && !Execution.isRunningStep(step)) {
            end(execution);
        }
    }

    private static void launch(Execution execution, Lease lease) {
        String name = "instance " + execution.instanceId() + " of the job " + execution.jobName();
        var work = Transaction.ofJob(lease, name);
        add(execution, lease, () -> {
            PeriodWork period = PeriodWork.of(lease);
            if (period != null) {
                period.batch().end(execution.jobName(), execution.failure(), execution.failedSteps(),
                        execution.skips());
            }
            failOnError(execution,
                    () -> work.end(execution.status() == BatchStatus.COMPLETED ? Outcome.COMMITTED : Outcome.FAILED));
        });
    }
}
