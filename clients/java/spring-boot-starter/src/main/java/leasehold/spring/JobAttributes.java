package leasehold.spring;

import java.lang.reflect.Method;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import leasehold.CalendarPeriod;
import leasehold.JobCalendar;
import leasehold.JobCall;
import leasehold.Leasehold;
import leasehold.internal.basis.Query;
import leasehold.internal.job.Application;
import leasehold.internal.job.books.AccountQuery;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.job.seal.Minimums;
import leasehold.internal.job.seal.SealColumns;
import leasehold.internal.link.Wire;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;

/** Turns the attributes of a {@link LeasedJob} method into the options of its job. */
final class JobAttributes {
    private static final String ANNOTATION = "@LeasedJob";

    private final ConfigurableListableBeanFactory beans;
    private final Method method;
    private final LeasedJob job;

    JobAttributes(ConfigurableListableBeanFactory beans, Method method) {
        this.beans = beans;
        this.method = method;
        job = AnnotatedElementUtils.findMergedAnnotation(method, LeasedJob.class);
    }

    /** At start-up. An expression can be checked only in a call. */
    void checkConstants() {
        try {
            boolean hasTerms = !(job.first() + job.zone() + job.columnZone() + job.delay() + job.lateAfter()).isEmpty()
                    || job.catchUp() != -1 || job.lookBack() != Integer.MAX_VALUE;
            if (hasCalendar() ? job.every().length > 1 || !job.period().isEmpty()
                    : job.period().isEmpty() || hasTerms) {
                throw new IllegalArgumentException("give it either a calendar, with one every, first and zone, or a "
                        + "period");
            }
            if (hasCalendar() && !isExpression(job.first()) && !isExpression(job.zone())) {
                JobCalendar calendar = calendar(new Attributes(beans, ANNOTATION, method, null, new Object[0]));
                if (beans.getBeanNamesForType(Clock.class, true, false).length == 0) { // it may need this very bean
                    calendar.requireNear(Instant.now());
                }
            }
            OutputEntry.check(resolve(job.output()), resolve(job.keep()), hasCalendar(),
                    !beans.resolveEmbeddedValue(job.columnZone()).isEmpty());
            Wire.checkRange("the number of seals", job.seal().length, 0, 1);
            Stream.of(job.seal()).forEach(seal -> SealColumns.of(resolve(job.output()), columnsOf(seal), null));
            Stream.of(job.seal()).forEach(this::checkBooks);
            Wire.checkRange("version", job.version(), 0, Integer.MAX_VALUE);
            if (!job.ready().isEmpty() && !isExpression(job.ready())) {
                toBoolean(beans.resolveEmbeddedValue(job.ready()));
            }
        } catch (IllegalArgumentException error) {
            throw new IllegalStateException("invalid " + ANNOTATION + " on " + method + ": " + error.getMessage(),
                    error);
        }
    }

    JobCall describe(MethodInvocation call) {
        return describe(call.getThis(), call.getArguments());
    }

    private JobCall describe(Object bean, Object[] arguments) {
        var attributes = new Attributes(beans, ANNOTATION, method, bean, arguments);
        Function<CalendarPeriod, Attributes> of = period -> new Attributes(beans, ANNOTATION, method, bean, arguments)
                .offer("period", period.name()).offer("start", period.start()).offer("end", period.end());
        Leasehold client = beans.getBean(Leasehold.class);
        String name = attributes.evaluate(job.name()).toString();
        JobCall options = hasCalendar() ? client.job(name, calendar(attributes))
                : client.job(name, attributes.evaluate(job.period()).toString());
        options.application(application())
                .kind(beans.resolveEmbeddedValue(job.kind()))
                .waitUpTo(attributes.duration(job.waitUpTo())).ttl(attributes.duration(job.ttl()))
                .timeout(attributes.duration(job.timeout())).version(job.version());
        if (!List.of(job.reads()).equals(List.of(""))) { // the default, unlike {}, says nothing
            options.reads(period -> of.apply(period).names(job.reads()));
        }
        Stream.of(job.watch()).forEach(query -> options.watch(period -> toQuery(of.apply(period), query)));
        resolve(job.output()).forEach(options::output);
        Stream.of(job.seal()).map(this::columnsOf).forEach(columns -> options.seal(columns.get(0), columns.get(1),
                columns.stream().skip(2).toArray(String[]::new)));
        Stream.of(job.seal()).map(Seal::currency).filter(column -> !column.isEmpty())
                .forEach(column -> options.currency(beans.resolveEmbeddedValue(column)));
        Stream.of(job.seal()).forEach(seal -> declareBooks(options, seal));
        resolve(job.keep()).forEach(options::keep);
        resolve(job.exempt()).forEach(options::exempt);
        options.holdOnChange(holdsOnChange());
        if (job.allowEmpty()) {
            options.allowEmpty();
        }
        if (!job.ready().isEmpty()) {
            options.readyWhen(period -> toBoolean(of.apply(period).evaluate(job.ready())));
        }
        if (!job.after().isEmpty()) {
            options.after(attributes.evaluate(job.after()).toString());
        }
        if (!job.database().isEmpty()) {
            options.database(attributes.database(job.database()));
        }
        if (!job.replica().isEmpty()) {
            options.replica(attributes.database(job.replica()));
        }
        return job.expectEvery().isEmpty() ? options : options.expectEvery(attributes.duration(job.expectEvery()));
    }

    boolean isSealedJob(String name) {
        return job.seal().length > 0 && name.equals(beans.resolveEmbeddedValue(job.name()));
    }

    /** What is known outside a call. */
    Application.Job outline() {
        var constants = new Attributes(beans, ANNOTATION, method, null, new Object[0]);
        boolean isConstant = hasCalendar() && !isExpression(job.first()) && !isExpression(job.zone());
        boolean canCompare = hasCalendar() && holdsOnChange() && method.getParameterCount() == 0;
        Supplier<JobCall> holdingCall = canCompare ? () -> describe(null, new Object[0]) : null;
        return new Application.Job(beans.resolveEmbeddedValue(job.kind()),
                job.database().isEmpty() ? null : constants.database(job.database()), application(),
                isConstant ? calendar(constants).terms(null) : null, holdingCall);
    }

    private void checkBooks(Seal seal) {
        if (!seal.account().isEmpty()) {
            AccountQuery.check(beans.resolveEmbeddedValue(seal.account()));
        }
        if (seal.minimum().length > 0) {
            Minimums.of(resolve(seal.minimum()), !seal.currency().isEmpty());
        }
    }

    private void declareBooks(JobCall options, Seal seal) {
        if (!seal.account().isEmpty()) {
            options.account(beans.resolveEmbeddedValue(seal.account()));
        }
        if (seal.minimum().length > 0) {
            options.minimum(resolve(seal.minimum()).toArray(String[]::new));
        }
    }

    private boolean holdsOnChange() {
        return Stream.of(job.seal()).anyMatch(Seal::holdOnChange);
    }

    private Application application() {
        return new ApplicationBeans(beans, true, beans.resolveEmbeddedValue(job.transactionManager()), null);
    }

    private List<String> resolve(String[] attribute) {
        return Stream.of(attribute).map(beans::resolveEmbeddedValue).toList();
    }

    private List<String> columnsOf(Seal seal) {
        return Stream.concat(Stream.of(seal.payee(), seal.amount()), Stream.of(seal.also()))
                .map(beans::resolveEmbeddedValue).toList();
    }

    private boolean hasCalendar() {
        return job.every().length > 0;
    }

    private boolean isExpression(String attribute) {
        return beans.resolveEmbeddedValue(attribute).contains("#{");
    }

    private JobCalendar calendar(Attributes attributes) {
        JobCalendar calendar = JobCalendar.of(job.every()[0], attributes.evaluate(job.first()).toString(),
                attributes.evaluate(job.zone()).toString());
        String columnZone = beans.resolveEmbeddedValue(job.columnZone());
        calendar = columnZone.isEmpty() ? calendar : calendar.columnZone(columnZone);
        calendar = job.delay().isEmpty() ? calendar : calendar.delay(attributes.duration(job.delay()));
        calendar = job.lateAfter().isEmpty() ? calendar : calendar.lateAfter(attributes.duration(job.lateAfter()));
        calendar = calendar.lookBack(job.lookBack());
        return job.catchUp() == -1 ? calendar : calendar.catchUp(job.catchUp());
    }

    private static Query toQuery(Attributes attributes, String template) {
        Query[] query = {null};
        attributes.watch(template, (sql, parameters) -> query[0] = new Query(sql, parameters));
        return query[0];
    }

    private static boolean toBoolean(Object ready) {
        if (!List.of("true", "false").contains(ready.toString())) {
            throw new IllegalArgumentException("ready must give true or false, as #{@imports.isDone(#period)} would, "
                    + "but it gives \"" + ready + "\"");
        }
        return Boolean.parseBoolean(ready.toString());
    }
}
