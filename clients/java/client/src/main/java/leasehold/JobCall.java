package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import javax.sql.DataSource;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.jdbc.Frameworks;
import leasehold.internal.job.Application;
import leasehold.internal.job.Call;
import leasehold.internal.job.History;
import leasehold.internal.link.Wire;

/** The options of a job's call for one period. Any number of hosts may make it any number of times. */
public final class JobCall {
    private static final int NAME_BYTES = 100;

    private final Leasehold client;
    private final String job;
    private final String period;
    private final List<Consumer<RunBuilder>> options = new ArrayList<>();
    private String kind = "settlement";
    private DataSource database;
    private Application application;
    private boolean hasBasis;

    JobCall(Leasehold client, String job, String period) {
        if (Wire.checkName(job, NAME_BYTES).contains("/")) {
            throw new IllegalArgumentException("invalid name \"" + job + "\": a job's name has no slash");
        }
        this.client = client;
        this.job = job;
        this.period = Wire.checkName(period, NAME_BYTES);
        database = client.database;
        application = client.application;
    }

    /** Adds guarded resources, such as {@code contract/*}. A job that depends on none says so with no arguments. */
    public JobCall reads(String... resources) {
        return reads(List.of(resources));
    }

    public JobCall reads(Iterable<String> resources) {
        hasBasis = true;
        return with(run -> run.resources(resources));
    }

    /** Adds a query whose rows must be the same for all of the period's chunks. */
    public JobCall watch(String sql, Object... parameters) {
        hasBasis = true;
        return with(run -> run.watch(sql, parameters));
    }

    /** The database with the guarded rows and the output. The default is the client's. */
    public JobCall database(DataSource source) {
        database = source;
        return this;
    }

    /** Has the coordinator report the job as overdue if none of its periods finishes within this time. */
    public JobCall expectEvery(Duration interval) {
        return with(run -> run.expectEvery(interval));
    }

    /** The default is settlement. */
    public JobCall kind(String name) {
        kind = name;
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

    /** Calls the code if the period has work left. Its exception fails the attempt, and is rethrown. */
    public <E extends Exception> JobOutcome execute(Handler<JobPeriod, E> code) throws E {
        if (!hasBasis) {
            throw new IllegalStateException("the job " + job + " must say what it depends on, with reads or watch");
        }
        if (Frameworks.manage(null) && !client.backend.isInTestTransaction()) {
            throw new IllegalStateException("a job commits its own chunks, so call it outside a transaction");
        }
        History history = historyOf(client, application, database, kind, job + "/" + period);
        var call = new Call(history, client::holder, this::start, run -> (RunAttempt) run.attempt);
        return call.execute(attempt -> code.handle(new JobPeriod(attempt, period)));
    }

    static History historyOf(Leasehold client, Application application, DataSource named, String kind, String name) {
        DataSource source = named != null ? named : application.defaultDatabase();
        if (source == null) {
            throw new IllegalStateException("a job needs the database of its output: set database(dataSource) on the "
                    + "job or the client, or leasehold.database in Spring");
        }
        return new History(client.backend, client.backend.jobTable(), application.transactionsOf(source),
                kind + "/" + name);
    }

    private Run start(boolean again, Predicate<JsonNode> givesUp) {
        RunBuilder run = client.run(kind, job + "/" + period).waitUpTo(Duration.ofMinutes(1)).afresh(true)
                .again(again).resume(true).transactional(true).requireGuarded(true).ofJob(job, givesUp)
                .database(database != null ? database : application.defaultDatabase());
        options.forEach(option -> option.accept(run));
        return client.backend.isInTestTransaction() ? run.start() : application.start(run);
    }

    private JobCall with(Consumer<RunBuilder> option) {
        options.add(option);
        return this;
    }
}
