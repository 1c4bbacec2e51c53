package leasehold.spring;

import com.fasterxml.jackson.databind.JsonNode;
import java.lang.reflect.Method;
import java.util.List;
import java.util.stream.Stream;
import leasehold.FinalException;
import leasehold.HeldException;
import leasehold.LeaseScope;
import leasehold.Leasehold;
import leasehold.NotCommittedException;
import leasehold.RefusedException;
import leasehold.Run;
import leasehold.RunBuilder;
import leasehold.Transaction;
import leasehold.internal.backend.DisabledBackend;
import leasehold.internal.text.Messages;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Wraps a call of a {@link Leased} method in a run. */
final class LeasedInterceptor implements MethodInterceptor {
    private static final Logger LOG = LoggerFactory.getLogger("leasehold");
    private static final List<Integer> BEGINNING = List.of(TransactionDefinition.PROPAGATION_REQUIRED,
            TransactionDefinition.PROPAGATION_REQUIRES_NEW, TransactionDefinition.PROPAGATION_NESTED);

    private final ConfigurableListableBeanFactory beans;

    LeasedInterceptor(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public Object invoke(MethodInvocation call) throws Throwable {
        ActiveCalls active = beans.getBean(ActiveCalls.class);
        EndedTransaction ended = EndedTransaction.suspend();
        active.enter();
        try (ended) {
            return run(call);
        } finally {
            active.leave();
        }
    }

    private Object run(MethodInvocation call) throws Throwable {
        Method method = AopUtils.getMostSpecificMethod(call.getMethod(), AopUtils.getTargetClass(call.getThis()));
        boolean isInTest = Transaction.isOfTest(beans.getBean(Leasehold.class));
        if (TransactionSynchronizationManager.isActualTransactionActive() && !isInTest) {
            throw new IllegalStateException("the run would end before the caller's transaction commits: " + method);
        }
        if (!beans.getBean(Leasehold.class).isEnabled() && isScheduled(method)) {
            LOG.warn(Messages.DISABLED_JOB.of(ClassUtils.getQualifiedMethodName(method), DisabledBackend.SETTING));
            return null;
        }
        Run run;
        try {
            run = isInTest ? describe(method, call).start() : FreshStart.of(describe(method, call));
        } catch (HeldException | FinalException refusal) {
            if (!isScheduled(method) || !isRoutine(refusal)) {
                throw refusal;
            }
            LOG.info("skipped {}", refusal.getMessage());
            return null;
        }
        Object result;
        try {
            result = proceed(run, method, call);
        } catch (Throwable error) {
            run.complete(error);
            throw error;
        }
        try {
            run.complete(null);
        } catch (NotCommittedException failure) {
            if (!SpringTransactions.HAS_BATCH || !Jobs.isFailedJob(result)) { // else the result tells the caller
                throw failure;
            }
            LOG.warn("{}", failure.getMessage());
        }
        return result;
    }

    private static Object proceed(Run run, Method method, MethodInvocation call) throws Throwable {
        Run outer = CurrentRun.RUN.get();
        CurrentRun.RUN.set(run);
        var scope = new LeaseScope(run);
        var annotated = new AnnotatedCall(method, AopUtils.getTargetClass(call.getThis()));
        try (scope; annotated) {
            Object result = call.proceed();
            if (LazyWork.is(result)) {
                var refusal = new IllegalStateException(method + " returned a " + result.getClass().getName()
                        + ", whose work would run without the lease");
                run.fail(refusal.getMessage(), true);
                throw refusal;
            }
            return result;
        } finally {
            CurrentRun.RUN.set(outer);
        }
    }

    /** Another host has the job or has done it, or an operator paused it. A minimum hold names the run itself. */
    private static boolean isRoutine(RefusedException refusal) {
        JsonNode result = refusal.result();
        return refusal instanceof FinalException || "paused".equals(refusal.reason()) || Stream.of("kind", "lease")
                .allMatch(field -> result.path(field).equals(result.path("held_by").path(field)));
    }

    static boolean isScheduled(Method method) {
        return !AnnotatedElementUtils.findMergedRepeatableAnnotations(method, Scheduled.class).isEmpty();
    }

    private RunBuilder describe(Method method, MethodInvocation call) {
        Leased leased = AnnotatedElementUtils.findMergedAnnotation(method, Leased.class);
        var attributes = new Attributes(beans, "@Leased", method, call);
        boolean isUnnamed = leased.name().isEmpty();
        String name = isUnnamed
                ? ClassUtils.getQualifiedMethodName(method, ClassUtils.getUserClass(call.getThis()))
                : attributes.evaluate(leased.name()).toString();
        RunBuilder run = beans.getBean(Leasehold.class).run(beans.resolveEmbeddedValue(leased.kind()), name)
                .again(leased.again() || isUnnamed || isScheduled(method) && !leased.name().contains("#{"))
                .resume(leased.resume()).afresh(leased.afresh())
                .transactional(leased.transactional() || isOneTransaction(method, call))
                .scheduled(isScheduled(method)).waitUpTo(attributes.duration(leased.waitUpTo()))
                .ttl(attributes.duration(leased.ttl())).timeout(attributes.duration(leased.timeout()))
                .resources(attributes.names(leased.resources())).compareSparingly(leased.compareSparingly());
        if (leased.requireGuarded() || leased.allowUnguarded()) {
            run.requireGuarded(leased.requireGuarded());
        }
        if (!leased.expectEvery().isEmpty()) {
            run.expectEvery(attributes.duration(leased.expectEvery()));
        }
        if (!leased.database().isEmpty()) {
            run.database(attributes.database(leased.database()));
        }
        if (!leased.replica().isEmpty()) {
            run.replica(attributes.database(leased.replica()));
        }
        Stream.of(leased.watch()).forEach(query -> attributes.watch(query, run::watch));
        return leased.minHold().isEmpty() ? run : run.minHold(attributes.duration(leased.minHold()));
    }

    private boolean isOneTransaction(Method method, MethodInvocation call) {
        TransactionAttributeSource source = beans.getBeanProvider(TransactionAttributeSource.class).getIfUnique();
        var declared = source == null ? null
                : source.getTransactionAttribute(method, AopUtils.getTargetClass(call.getThis()));
        return declared != null && !declared.isReadOnly() && BEGINNING.contains(declared.getPropagationBehavior())
                && !CheckedDataSources.hasBypass(beans);
    }
}
