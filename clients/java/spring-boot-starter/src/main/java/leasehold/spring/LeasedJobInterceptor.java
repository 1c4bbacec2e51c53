package leasehold.spring;

import java.lang.reflect.Method;
import java.lang.reflect.UndeclaredThrowableException;
import java.util.stream.Stream;
import leasehold.JobCall;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.Leasehold;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;

/** Turns a call of a {@link LeasedJob} method into a call of its job. */
record LeasedJobInterceptor(ConfigurableListableBeanFactory beans) implements MethodInterceptor {
    @Override
    public Object invoke(MethodInvocation call) throws Exception {
        Method method = AopUtils.getMostSpecificMethod(call.getMethod(), AopUtils.getTargetClass(call.getThis()));
        if (method.getReturnType() != void.class && method.getReturnType() != JobOutcome.class) {
            throw new IllegalStateException("a @LeasedJob method is not called for a finished period, so it must "
                    + "return void or JobOutcome: " + method);
        }
        ActiveCalls active = beans.getBean(ActiveCalls.class);
        EndedTransaction ended = EndedTransaction.suspend();
        active.enter();
        try (ended) {
            JobOutcome outcome = describe(method, call).execute(period -> proceed(period, call));
            return method.getReturnType() == void.class ? null : outcome;
        } finally {
            active.leave();
        }
    }

    private static void proceed(JobPeriod period, MethodInvocation call) throws Exception {
        JobPeriod outer = CurrentJob.PERIOD.get();
        CurrentJob.PERIOD.set(period);
        try {
            ((ProxyMethodInvocation) call).invocableClone().proceed(); // a start over may call it twice
        } catch (Exception | Error error) {
            throw error;
        } catch (Throwable other) {
            throw new UndeclaredThrowableException(other);
        } finally {
            CurrentJob.PERIOD.set(outer);
        }
    }

    private JobCall describe(Method method, MethodInvocation call) {
        LeasedJob job = AnnotatedElementUtils.findMergedAnnotation(method, LeasedJob.class);
        var attributes = new Attributes(beans, "@LeasedJob", method, call);
        JobCall options = beans.getBean(Leasehold.class)
                .job(attributes.evaluate(job.name()).toString(), attributes.evaluate(job.period()).toString())
                .application(new ApplicationBeans(beans, true, beans.resolveEmbeddedValue(job.transactionManager())))
                .kind(beans.resolveEmbeddedValue(job.kind())).reads(attributes.names(job.reads()))
                .waitUpTo(attributes.duration(job.waitUpTo())).ttl(attributes.duration(job.ttl()))
                .timeout(attributes.duration(job.timeout()));
        Stream.of(job.watch()).forEach(query -> attributes.watch(query, options::watch));
        if (!job.database().isEmpty()) {
            options.database(attributes.database(job.database()));
        }
        return job.expectEvery().isEmpty() ? options : options.expectEvery(attributes.duration(job.expectEvery()));
    }
}
