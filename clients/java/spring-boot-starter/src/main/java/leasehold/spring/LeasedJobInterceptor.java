package leasehold.spring;

import java.lang.reflect.Method;
import java.lang.reflect.UndeclaredThrowableException;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/** Turns a call of a {@link LeasedJob} method into a call of its job. */
record LeasedJobInterceptor(ConfigurableListableBeanFactory beans) implements MethodInterceptor {
    @Override
    public Object invoke(MethodInvocation call) throws Exception {
        Method method = AopUtils.getMostSpecificMethod(call.getMethod(), AopUtils.getTargetClass(call.getThis()));
        if (method.getReturnType() != void.class && method.getReturnType() != JobOutcome.class) {
            throw new IllegalStateException("a @LeasedJob method is not called for a finished period, so it must "
                    + "return void or JobOutcome: " + method);
        }
        var job = new JobAttributes(beans, method);
        ActiveCalls active = beans.getBean(ActiveCalls.class);
        EndedTransaction ended = EndedTransaction.suspend();
        SpareThread spare = SpareThread.lend(beans);
        active.enter();
        try (ended; spare) {
            JobOutcome outcome = job.describe(call).execute(period -> proceed(period, call));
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
}
