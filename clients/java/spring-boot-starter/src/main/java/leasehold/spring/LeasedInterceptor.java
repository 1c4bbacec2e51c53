package leasehold.spring;

import com.fasterxml.jackson.databind.JsonNode;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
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
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.expression.EvaluationContext;
import org.springframework.expression.Expression;
import org.springframework.expression.ExpressionParser;
import org.springframework.expression.ParserContext;
import org.springframework.expression.common.CompositeStringExpression;
import org.springframework.expression.common.LiteralExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Wraps a call of a {@link Leased} method in a run. */
final class LeasedInterceptor implements MethodInterceptor {
    private static final Logger LOG = LoggerFactory.getLogger("leasehold");
    private static final ExpressionParser PARSER = new SpelExpressionParser();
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
        var context = new MethodBasedEvaluationContext(
                call.getThis(), method, call.getArguments(), new DefaultParameterNameDiscoverer());
        context.setBeanResolver(new BeanFactoryResolver(beans));
        boolean isUnnamed = leased.name().isEmpty();
        String name = isUnnamed
                ? ClassUtils.getQualifiedMethodName(method, ClassUtils.getUserClass(call.getThis()))
                : evaluate(leased.name(), context).toString();
        RunBuilder run = beans.getBean(Leasehold.class).run(beans.resolveEmbeddedValue(leased.kind()), name)
                .again(leased.again() || isUnnamed || isScheduled(method) && !leased.name().contains("#{"))
                .resume(leased.resume()).requireGuarded(leased.requireGuarded()).afresh(leased.afresh())
                .transactional(leased.transactional() || isOneTransaction(method, call))
                .waitUpTo(duration(leased.waitUpTo())).ttl(duration(leased.ttl())).timeout(duration(leased.timeout()));
        for (String resource : leased.resources()) {
            Object value = evaluate(resource, context);
            Iterable<?> names = value instanceof Iterable<?> many ? many
                    : value instanceof Object[] array ? List.of(array) : List.of(value);
            names.forEach(one -> run.resources(one.toString()));
        }
        if (!leased.expectEvery().isEmpty()) {
            run.expectEvery(duration(leased.expectEvery()));
        }
        if (!leased.database().isEmpty()) {
            run.database(Databases.named(beans, beans.resolveEmbeddedValue(leased.database())));
        }
        if (!leased.replica().isEmpty()) {
            run.replica(Databases.named(beans, beans.resolveEmbeddedValue(leased.replica())));
        }
        Stream.of(leased.watch()).forEach(query -> watch(run, query, context));
        return leased.minHold().isEmpty() ? run : run.minHold(duration(leased.minHold()));
    }

    private boolean isOneTransaction(Method method, MethodInvocation call) {
        TransactionAttributeSource source = beans.getBeanProvider(TransactionAttributeSource.class).getIfUnique();
        var declared = source == null ? null
                : source.getTransactionAttribute(method, AopUtils.getTargetClass(call.getThis()));
        return declared != null && !declared.isReadOnly() && BEGINNING.contains(declared.getPropagationBehavior())
                && !CheckedDataSources.hasBypass(beans);
    }

    /** Arguments are bound, so that they never become SQL. */
    private void watch(RunBuilder run, String template, EvaluationContext context) {
        var parsed = PARSER.parseExpression(beans.resolveEmbeddedValue(template), ParserContext.TEMPLATE_EXPRESSION);
        var sql = new StringBuilder();
        List<Object> parameters = new ArrayList<>();
        for (Expression part : parsed instanceof CompositeStringExpression parts
                ? List.of(parts.getExpressions()) : List.of(parsed)) {
            if (part instanceof LiteralExpression) {
                sql.append(part.getExpressionString());
                continue;
            }
            Object value = value(part, context);
            Collection<?> values = value instanceof Collection<?> many ? many : List.of(value);
            if (values.isEmpty() && sql.toString().matches("(?is).*\\bNOT\\s+IN\\s*\\(\\s*")) {
                throw new IllegalArgumentException("@Leased: NOT IN needs values, but " + part.getExpressionString()
                        + " is empty");
            }
            sql.append(values.isEmpty() ? "NULL" : String.join(", ", Collections.nCopies(values.size(), "?")));
            parameters.addAll(values);
        }
        run.watch(sql.toString(), parameters.toArray());
    }

    private Object evaluate(String template, EvaluationContext context) {
        var parsed = PARSER.parseExpression(beans.resolveEmbeddedValue(template), ParserContext.TEMPLATE_EXPRESSION);
        if (parsed instanceof CompositeStringExpression parts) {
            return Stream.of(parts.getExpressions()).map(part -> value(part, context).toString())
                    .collect(Collectors.joining());
        }
        return value(parsed, context);
    }

    /** SpEL would turn a misspelled argument into empty text, and so lease the wrong name. */
    private static Object value(Expression expression, EvaluationContext context) {
        Object value = expression.getValue(context);
        if (value == null) {
            throw new IllegalArgumentException("@Leased: " + expression.getExpressionString() + " is null");
        }
        return value;
    }

    private Duration duration(String text) {
        return DurationStyle.detectAndParse(beans.resolveEmbeddedValue(text));
    }
}
