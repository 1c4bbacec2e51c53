package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.temporal.TemporalAccessor;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.annotation.Nullable;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.backend.DisabledBackend;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.ColumnTime;
import leasehold.internal.jdbc.Frameworks;
import leasehold.internal.job.Application;
import leasehold.internal.job.CalendarCall;
import leasehold.internal.job.EarlyFailureReporter;
import leasehold.internal.job.InheritedCalendar;
import leasehold.internal.job.LateChangeCheck;
import leasehold.internal.job.NameCheck;
import leasehold.internal.job.books.AccountQuery;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.checks.TimeZoneCheck;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.job.period.PeriodCall;
import leasehold.internal.job.period.RunStarter;
import leasehold.internal.job.seal.Minimums;
import leasehold.internal.job.seal.SealColumns;
import leasehold.internal.job.spec.BasisSpec;
import leasehold.internal.job.spec.CodeDigest;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.link.AbandonedException;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.money.ApprovalStore;
import leasehold.internal.money.Differences;
import leasehold.internal.money.Release;
import leasehold.internal.money.ReleaseApproval;
import leasehold.internal.money.ReleasePreparation;
import leasehold.internal.money.SealedLists;
import leasehold.internal.money.SealedPeriods;
import leasehold.internal.text.Messages;

/** The options of a job's call, for one period or a calendar's. Any number of hosts may make it any number of times. */
public final class JobCall {
    static final String DEFAULT_KIND = "settlement";
    private static final int NAME_BYTES = 100;

    private final Leasehold client;
    private final String job;
    /** Either the period or the calendar is null. Both are, in a release that takes its job's calendar. */
    private final String period;
    private final JobCalendar calendar;
    private final List<Function<CalendarPeriod, ? extends Iterable<String>>> reads = new ArrayList<>();
    private final List<Function<CalendarPeriod, Query>> watches = new ArrayList<>();
    private final List<String> output = new ArrayList<>();
    private final List<String> kept = new ArrayList<>();
    private final List<String> exempt = new ArrayList<>();
    private final List<Consumer<RunBuilder>> options = new ArrayList<>();
    private String kind = DEFAULT_KIND;
    private boolean hasOwnKind;
    private boolean hasOwnDatabase;
    private String first;
    private Duration approveWithin;
    private DataSource database;
    private DataSource replica;
    private Application application;
    private boolean allowsEmpty;
    private int version;
    private String after;
    private Predicate<CalendarPeriod> ready;
    /** The sealed columns are the payee, the amount and any others. The list is null without a seal. */
    private List<String> sealed;
    private String currency;
    private String accountQuery;
    private List<String> minimums;
    private boolean paysAsSealed;

    JobCall(Leasehold client, String job, String period, JobCalendar calendar) {
        this.client = client;
        this.job = checkJobName(job);
        this.period = period == null ? null : Wire.checkName(period, NAME_BYTES);
        this.calendar = calendar;
        database = client.database;
        application = client.application;
    }

    /** Adds guarded resources, such as {@code contract/*}. A job that depends on none says so with no arguments. */
    public JobCall reads(String... resources) {
        return reads(List.of(resources));
    }

    public JobCall reads(Iterable<String> resources) {
        return reads(any -> resources);
    }

    /** The same, for resources that depend on the period. */
    public JobCall reads(Function<CalendarPeriod, ? extends Iterable<String>> resources) {
        reads.add(resources);
        return this;
    }

    /** Adds a query whose rows must be the same for all of the period's chunks. */
    public JobCall watch(String sql, @Nullable Object... parameters) {
        return watch(any -> new Query(sql, parameters));
    }

    /** The same, with parameters that depend on the period. A calendar job also reports changes after the finish. */
    public JobCall watch(String sql, Function<CalendarPeriod, List<?>> parameters) {
        return watch(one -> new Query(sql, parameters.apply(one).toArray()));
    }

    /** For framework integrations. */
    public JobCall watch(Function<CalendarPeriod, Query> query) {
        watches.add(query);
        return this;
    }

    /**
     * Adds tables that the job writes. The job then refuses to begin over rows that it did not write, notices when its
     * rows are gone, and deletes them to start over, the last table first. Each is one of these:
     *
     * <ul>
     * <li>{@code payout.period}, the column that holds the period's name, optionally with WHERE and a condition
     * <li>{@code payout WHERE year = :year AND month = :month}; also :period, :day, :first_day, :last_day, :start, :end
     * <li>{@code line.payout_id REFERENCES payout.id}, for the children of an earlier entry's rows
     * </ul>
     */
    public JobCall output(String... tables) {
        output.addAll(List.of(tables));
        OutputEntry.check(output, List.of(), calendar != null, columnZone() != null);
        return this;
    }

    /** Adds rows of the output, as {@code payout WHERE status = 'PAID'}. A period that has any never starts over. */
    public JobCall keep(String... rows) {
        kept.addAll(List.of(rows));
        return this;
    }

    /**
     * Names the output's payees and amounts, which a {@link #release} can then send. Each is a column or SQL, of the
     * first table unless it names another. The payee identifies a row within the period, and must not be an account
     * number, because it appears in Kafka. If a payee has several rows, the amount is an aggregate of them, such as
     * {@code SUM(amount)} or {@code ROUND(SUM(amount))}. {@code also} has further columns that must not change.
     */
    public JobCall seal(String payee, String amount, String... also) {
        sealed = Stream.concat(Stream.of(payee, amount), Stream.of(also)).toList();
        return this;
    }

    /** Names the currency's column for the {@link #seal}. A payee then gets one transfer for each currency. */
    public JobCall currency(String column) {
        currency = column;
        return this;
    }

    /**
     * Says where the {@link #seal}'s money goes, with a query such as {@code SELECT id AS payee, account FROM seller}.
     * A transfer whose account changes after the approval waits for a person. See {@link Transfer#account}.
     */
    public JobCall account(String query) {
        accountQuery = AccountQuery.check(query);
        return this;
    }

    /**
     * Carries a lower balance or a debt to the next period, and gives each payee a {@link Statement}. The minimum is a
     * number, such as {@code "1000"}. If the {@link #seal} has a currency, it is {@code "0"}, or a number for each
     * currency, such as {@code "1000 KRW", "10 USD"}. A currency that is not named has the minimum 0.
     */
    public JobCall minimum(String... amounts) {
        minimums = List.of(amounts);
        return this;
    }

    /**
     * By default, a sealed period of a calendar waits if its watched rows change before its release, until an operator
     * has redone it or has dismissed the change. With false, the period is paid as it was sealed.
     */
    public JobCall holdOnChange(boolean holds) {
        paysAsSealed = !holds;
        return this;
    }

    /** The same as {@code holdOnChange(true)}, which is the default. */
    public JobCall holdOnChange() {
        return holdOnChange(true);
    }

    /**
     * Adds tables that the chunks may read although nothing protects them, or write although starting over leaves them,
     * such as a list of countries or a log. The job reports any other.
     */
    public JobCall exempt(String... tables) {
        exempt.addAll(List.of(tables));
        return this;
    }

    /** Lets a period finish although the first table of its output has no row of it. */
    public JobCall allowEmpty() {
        allowsEmpty = true;
        return this;
    }

    /** While this is false, the period waits and nothing is frozen. It must only read. */
    public JobCall readyWhen(Predicate<CalendarPeriod> isReady) {
        ready = Objects.requireNonNull(isReady);
        return this;
    }

    /** A half-settled period of a lower version starts over, and a host with a lower one leaves it alone. 0 is none. */
    public JobCall version(int number) {
        version = (int) Wire.checkRange("version", number, 0, Integer.MAX_VALUE);
        return this;
    }

    /**
     * Waits until that job, of the same kind and in the same database, has finished the same period. This job then
     * never deletes its output by itself. To send money, make it a {@link #release}.
     */
    public JobCall after(String earlierJob) {
        if (checkJobName(earlierJob).equals(job)) {
            throw new IllegalArgumentException("invalid after \"" + job + "\": a job cannot follow itself");
        }
        after = earlierJob;
        return this;
    }

    /** For a release: how long a period may wait for its approval before it is late. The default is seven days. */
    public JobCall approveWithin(Duration limit) {
        long daysRoundedUp = limit.isNegative() ? -1 : (limit.getSeconds() + 86399) / 86400;
        Wire.checkRange("approveWithin, in days,", daysRoundedUp, 0, 400);
        approveWithin = limit;
        return this;
    }

    /** For a release that takes its job's calendar: a later period to begin with, if earlier ones are paid. */
    public JobCall first(String firstPeriod) {
        if (period != null || calendar != null) {
            throw new IllegalStateException("first is for a release that takes its job's calendar: use job(name)");
        }
        first = Objects.requireNonNull(firstPeriod);
        return this;
    }

    /** The database with the guarded rows and the output. The default is the client's. */
    public JobCall database(@Nullable DataSource source) {
        database = source;
        hasOwnDatabase = source != null;
        return this;
    }

    /** Says that the chunks read this replica of the database. See {@link RunBuilder#replica}. */
    public JobCall replica(@Nullable DataSource source) {
        replica = source;
        return with(run -> run.replica(source));
    }

    /** Has the coordinator report the job as overdue if none of its periods finishes within this time. */
    public JobCall expectEvery(Duration interval) {
        return with(run -> run.expectEvery(interval));
    }

    /** The default is settlement. */
    public JobCall kind(String name) {
        kind = name;
        hasOwnKind = true;
        return this;
    }

    /** How long to queue for its rows. The default is one minute. */
    public JobCall waitUpTo(Duration wait) {
        return with(run -> run.waitUpTo(wait));
    }

    /** See {@link RunBuilder#ttl}. */
    public JobCall ttl(Duration ttl) {
        return with(run -> run.ttl(ttl));
    }

    /** How long the lease is renewed without a chunk. The default is one hour. */
    public JobCall timeout(Duration timeout) {
        return with(run -> run.timeout(timeout));
    }

    /** For framework integrations. */
    public JobCall application(Application framework) {
        application = framework;
        return this;
    }

    /** Calls the code for each period that has work left. Its exception fails the attempt, and is rethrown. */
    public <E extends Exception> JobOutcome execute(Handler<JobPeriod, E> code) throws E {
        if (period == null && calendar == null) {
            throw new IllegalStateException("the job " + job + " needs a period or a calendar, unless it is a release");
        }
        if (reads.isEmpty() && watches.isEmpty()) {
            throw new IllegalStateException("the job " + job + " must say what it depends on, with reads or watch");
        }
        if (holdsOnChange()) {
            client.holdingJobs.put(kind + "/" + job, this);
        } else {
            client.holdingJobs.remove(kind + "/" + job);
        }
        return execute(code, null);
    }

    /**
     * Runs the job that enqueues a transfer for each payee that the job {@link #after} has sealed. {@code to} is the
     * kind of the transfers, whose worker has a {@link Sender}. A period waits until it is finished, has no doubt that
     * is not dismissed, and is approved. A period that is redone is released again, after a new approval.
     * To send without approvals, pass {@code result -> true}.
     *
     * @throws UnsendableException if the rows differ from the seal; nothing is enqueued then
     */
    public JobOutcome release(String to, Predicate<PeriodResult> approved) {
        if (after == null || (period != null && period.contains("/"))) {
            throw new IllegalStateException("the release " + job + " needs after, and a period without a slash");
        }
        if (!(reads.isEmpty() && watches.isEmpty() && output.isEmpty() && ready == null && sealed == null)) {
            throw new IllegalStateException("the release " + job + " reads only the sealed rows, so it takes no reads, "
                    + "watch, output, readiness or seal");
        }
        if (!client.isEnabled()) {
            return skip();
        }
        if (period == null && calendar == null) {
            return inheritCalendar().release(to, approved);
        }
        JobStore releaseJob = storeOf(client, application, database, kind, job);
        JobStore sealedJob = storeOf(client, application, database, kind, after);
        Outbox outbox = client.outbox(to);
        Reporter aboutSealedJob = (name, data) -> send(after + "/" + name, data);
        var differences = new Differences(sealedJob, client.backend.releasedTables(), aboutSealedJob);
        var approval = new ReleaseApproval(Objects.requireNonNull(approved), aboutSealedJob, differences,
                () -> findLateChangeCheck(sealedJob, aboutSealedJob), calendar != null, new ConcurrentHashMap<>());
        var release = new Release(releaseJob, sealedJob, outbox, to, client.backend.transferTables(), approval);
        JobOutcome outcome = execute(release::work, release);
        if (!client.stopping.isRequested()) {
            differences.report();
        }
        return outcome;
    }

    /** What the job has recorded of this period, for an approval. Empty unless it has finished. Needs no Kafka. */
    public Optional<PeriodResult> result() {
        return Optional.ofNullable(storeOfResult().readFinishedPlan(period)).map(plan -> plan.toResult(period));
    }

    /**
     * Whom this period pays, and how much. Empty unless it has finished. Needs no Kafka.
     *
     * @throws UnsendableException if the period has no seal, or if its rows differ from the seal
     */
    public Optional<SealedList> sealedList() {
        return Optional.ofNullable(SealedLists.read(storeOfResult(), client.backend.releasedTables(), period));
    }

    /** For framework integrations: the job's periods, as an approval page needs them. */
    public SealedPeriods sealedPeriods(ApprovalStore approvals) {
        JobStore store = storeOf(client, new Application() { }, source(), kind, job);
        return new SealedPeriods(store, client.backend.releasedTables(), approvals);
    }

    /** Returns null unless this process knows the job that this release follows, and a change would hold a period. */
    private LateChangeCheck findLateChangeCheck(JobStore sealedJob, Reporter reporter) {
        JobCall earlier = client.holdingJobs.get(sealedJob.run());
        Application.Job declared = client.application.findJob(kind, after);
        if (earlier == null && declared != null && declared.holdingCall() != null) {
            earlier = declared.holdingCall().get();
        }
        return earlier == null ? null : new LateChangeCheck(sealedJob, earlier.after, earlier.watches(), reporter);
    }

    private JobStore storeOfResult() {
        if (period == null) {
            throw new IllegalStateException("a result is that of one period: name it in place of the calendar");
        }
        return storeOf(client, new Application() { }, source(), kind, job);
    }

    /** Returns this release's call with the calendar, the kind and the database of the job that it follows. */
    private JobCall inheritCalendar() {
        refuseTransaction();
        String knownKind = hasOwnKind ? kind : null;
        CalendarCall.Terms knownTerms = null;
        DataSource source = database;
        Application framework = application;
        Application.Job declared = application.findJob(knownKind, after);
        if (declared != null) {
            knownKind = declared.kind();
            knownTerms = declared.terms();
        }
        if (declared != null && !hasOwnDatabase) {
            source = declared.database() != null ? declared.database() : database;
            framework = declared.application();
        }
        JobStore store = storeOf(client, framework, source, Objects.toString(knownKind, kind), job);
        try {
            var request = new InheritedCalendar.Request(knownKind, job, after, first, client.backend.now(client.clock));
            var inherited = InheritedCalendar.find(store, request, knownTerms);
            var call = new JobCall(client, job, null, JobCalendar.of(inherited.terms()));
            call.kind(inherited.kind()).database(source).application(framework).after(after);
            call.options.addAll(options);
            call.approveWithin = approveWithin;
            return call;
        } catch (RuntimeException error) {
            failureReporter(store, "first").report(store, error);
            throw error;
        }
    }

    private EarlyFailureReporter failureReporter(JobStore store, String anyPeriod) {
        String ownKind = store.kind();
        String subject = job + "/" + anyPeriod;
        return new EarlyFailureReporter(
                data -> client.link().call(ownKind, "report", subject, data.put("holder", client.holder()), "reported"),
                data -> client.link().tell(ownKind, "report", subject, data));
    }

    private JobOutcome skip() {
        Link.LOG.warn(Messages.DISABLED_JOB.of(job, DisabledBackend.SETTING));
        return JobOutcome.STOPPED;
    }

    private void refuseTransaction() {
        if (Frameworks.manage(null) && !client.backend.isInTestTransaction()) {
            throw new IllegalStateException("a job commits its own chunks, so call it outside a transaction");
        }
    }

    private <E extends Exception> JobOutcome execute(Handler<JobPeriod, E> code, Release release) throws E {
        refuseTransaction();
        if (currency != null && sealed == null) {
            throw new IllegalStateException("the job " + job + " names a currency, but no seal");
        }
        if ((accountQuery != null || minimums != null) && sealed == null) {
            throw new IllegalStateException("the job " + job + " names an account or a minimum, but no seal");
        }
        OutputEntry.check(output, kept, calendar != null, columnZone() != null);
        client.requireOpen();
        if (!client.isEnabled()) {
            return skip();
        }
        JobStore store = storeOf(client, application, database, kind, job);
        EarlyFailureReporter failures = failureReporter(store, calendar == null ? period : calendar.periods.first);
        List<String> builds = release == null ? List.of(CodeDigest.ofApplication()) : List.of();
        var nameCheck = new NameCheck(store, kind, job, after, this::send);
        Consumer<String> beforeSend = name -> {
            failures.endPreparation();
            nameCheck.require(name);
        };
        Reporter coordinator = (name, data) -> {
            beforeSend.accept(name);
            return report(name, data);
        };
        CalendarCall.Settler<E> settler = (span, reporter) -> {
            JobSpec spec = specOf(span, builds, release);
            RunStarter starter = new Starter(span, beforeSend);
            var call = new PeriodCall(store.ofPeriod(span.name()), spec, reporter, client.stopping, starter);
            return call.execute(work -> code.handle(new JobPeriod(work)));
        };
        client.stopping.enter();
        try {
            Runnable reopenPeriods = null;
            if (release != null) {
                var preparation = new ReleasePreparation(release);
                preparation.run(failures);
                reopenPeriods = preparation::reopenRedonePeriods;
                if (calendar == null) {
                    preparation.reopenIfRedone(period);
                }
            }
            if (calendar == null) {
                return nameCheck.confirm(settler.settle(new PeriodSpan(period, null, null), coordinator));
            }
            Supplier<Instant> clock = () -> client.backend.now(client.clock);
            var call = new CalendarCall(store, calendar.terms(after), sealed != null, clock, coordinator);
            return nameCheck.confirm(call.execute(settler, watches(), reopenPeriods));
        } catch (AbandonedException abandoned) {
            Link.LOG.warn(abandoned.getMessage());
            return JobOutcome.STOPPED;
        } catch (Exception error) {
            failures.report(store, error);
            throw error;
        } finally {
            client.stopping.leave();
        }
    }

    static JobStore storeOf(Leasehold client, Application application, DataSource named, String kind, String name) {
        DataSource source = named != null ? named : application.defaultDatabase();
        if (source == null) {
            throw new IllegalStateException("a job needs the database of its output: set database(dataSource) on the "
                    + "job or the client, or leasehold.database in Spring");
        }
        return new JobStore(client.backend, client.backend.jobTable(), application.transactionsOf(source),
                kind + "/" + name);
    }

    /** Turns the options into what the engine reads for one period. */
    private JobSpec specOf(PeriodSpan span, List<String> builds, Release release) {
        PeriodSpan inColumnZone = span.in(columnZone());
        Duration delay = calendar == null ? Duration.ZERO : calendar.periods.delay;
        BooleanSupplier isReady = ready == null ? null : () -> ready.test(periodOf(span));
        var schedule = new JobSpec.Schedule(inColumnZone, columnZone() != null, delay, after, isReady);

        Supplier<List<String>> watchKeys = () -> watches().keysOf(span);
        var basis = new BasisSpec(source(), replica, () -> typesOf(span), () -> queriesOf(span), watchKeys, exempt);

        SealColumns sealColumns = sealed == null ? null : SealColumns.of(output, sealed, currency);
        Minimums byCurrency = minimums == null ? null : Minimums.of(minimums, currency != null);
        var ownOutput = new Output(output, kept, inColumnZone);
        var result = new JobSpec.Result(ownOutput, allowsEmpty, sealColumns, byCurrency, accountQuery);

        return new JobSpec(kind, version, builds, schedule, basis, result, release);
    }

    private final class Starter implements RunStarter {
        private final PeriodSpan span;
        private final Consumer<String> beforeSend;

        Starter(PeriodSpan span, Consumer<String> beforeSend) {
            this.span = span;
            this.beforeSend = beforeSend;
        }

        @Override
        public Run start(Request request) {
            RunBuilder run = client.run(kind, job + "/" + span.name()).waitUpTo(Duration.ofMinutes(1)).afresh(true)
                    .again(request.again()).resume(true).transactional(true).requireGuarded(true)
                    .ofJob(job, request.givesUp(), request.prefersFastDigests()).database(source());
            if (request.payload() != null) {
                run.payload(request.payload());
            }
            reads.forEach(resources -> run.resources(resources.apply(periodOf(span))));
            queriesOf(span).forEach(query -> run.watch(query.sql(), query.parameters()));
            options.forEach(option -> option.accept(run));
            beforeSend.accept(span.name());
            return client.backend.isInTestTransaction() ? run.start() : application.start(run);
        }

        @Override
        public RunAttempt attemptOf(Run run) {
            return (RunAttempt) run.attempt;
        }

        @Override
        public String holder() {
            return client.holder();
        }
    }

    private JsonNode report(String name, ObjectNode data) {
        if (approveWithin != null) {
            data.put("approve_ms", approveWithin.toMillis());
        }
        return send(job + "/" + name, after == null ? data : data.put("after", after));
    }

    private JsonNode send(String lease, ObjectNode report) {
        return client.link().call(kind, "report", lease, report.put("holder", client.holder()), "reported");
    }

    private LateChangeCheck.Watches watches() {
        return new LateChangeCheck.Watches(source(), this::queriesOf, calendar.periods, holdsOnChange(),
                calendar.lookBack);
    }

    private boolean holdsOnChange() {
        return sealed != null && calendar != null && !paysAsSealed;
    }

    private List<Query> queriesOf(PeriodSpan span) {
        return watches.stream().map(watch -> watch.apply(periodOf(span))).map(this::withBindableTimes).toList();
    }

    private Query withBindableTimes(Query query) {
        if (calendar == null) {
            return query;
        }
        return new Query(query.sql(), Stream.of(query.parameters()).map(this::toParameter).toArray());
    }

    /** PostgreSQL's driver cannot bind a ZonedDateTime, such as a period's start. */
    private Object toParameter(Object value) {
        Object plain = value instanceof ZonedDateTime time ? time.toOffsetDateTime() : value;
        if (columnZone() != null && TimeZoneCheck.isInstant(plain)) {
            return new ColumnTime(Instant.from((TemporalAccessor) plain).atZone(columnZone()));
        }
        return plain;
    }

    private ZoneId columnZone() {
        return calendar == null ? null : calendar.columnZone;
    }

    private Set<String> typesOf(PeriodSpan span) {
        Set<String> types = new HashSet<>();
        reads.forEach(resources -> resources.apply(periodOf(span)).forEach(one -> types.add(one.split("/", 2)[0])));
        return types;
    }

    /** For framework integrations: the database that this call would use, or null if it has none. */
    public @Nullable DataSource source() {
        return database != null ? database : application.defaultDatabase();
    }

    private CalendarPeriod periodOf(PeriodSpan span) {
        PeriodSpan own = span.in(columnZone());
        return new CalendarPeriod(own.name(), own.start(), own.end());
    }

    static String checkJobName(String name) {
        if (Wire.checkName(name, NAME_BYTES).contains("/")) {
            throw new IllegalArgumentException("invalid name \"" + name + "\": a job's name has no slash");
        }
        return name;
    }

    private JobCall with(Consumer<RunBuilder> option) {
        options.add(option);
        return this;
    }
}
