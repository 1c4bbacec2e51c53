package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import leasehold.annotation.Nullable;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.attempt.Renewals;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.basis.Basis;
import leasehold.internal.basis.Guards;
import leasehold.internal.basis.Query;
import leasehold.internal.basis.Watch;
import leasehold.internal.jdbc.Database;
import leasehold.internal.jdbc.Frameworks;
import leasehold.internal.link.Command;
import leasehold.internal.link.Link;
import leasehold.internal.link.Start;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** The options of a run. Nothing is sent before {@link #start} or {@link #execute}. */
public final class RunBuilder {
    /** The source is null for the run's database. */
    private record Watched(DataSource source, Query query) {}

    private final Leasehold client;
    private final Renewals renewals;
    private final String kind;
    private final String name;
    private final Set<String> resources = new LinkedHashSet<>();
    private final ObjectNode options = Wire.object();
    private final List<Watched> watches = new ArrayList<>();
    private DataSource database;
    private boolean isDatabaseChosen;
    private DataSource replica;
    private Duration ttl = Duration.ofSeconds(30);
    private Duration timeout = Duration.ofHours(1);
    private Duration wait = Duration.ZERO;
    private boolean resume;
    private boolean allowsMixing;
    private boolean isTransactional;
    private boolean isSparing;
    private boolean prefersFastDigests;
    private Consumer<Lease> onLost = lease -> { };
    private Predicate<JsonNode> givesUp = refusal -> false;

    RunBuilder(Leasehold client, Renewals renewals, String kind, String name) {
        this.client = client;
        this.renewals = renewals;
        this.kind = kind;
        this.name = name;
        database = client.database;
    }

    /** Adds resources, named {@code type/id}. The run gets all of them or none. */
    public RunBuilder resources(String... names) {
        return resources(List.of(names));
    }

    public RunBuilder resources(Iterable<String> names) {
        names.forEach(resource -> resources.add(Wire.checkName(resource, Wire.NAME_BYTES)));
        return this;
    }

    /**
     * The application's database. Resources that are guarded there are pinned after the grant, and verified before each
     * commit. Pass the pool of the primary server. Without this call, Spring's DataSource is used if it has a guard of
     * one of the resources; null prevents that.
     */
    public RunBuilder database(@Nullable DataSource database) {
        this.database = database;
        isDatabaseChosen = true;
        return this;
    }

    /** Refuses commits, and reports a changed basis, once the query's rows in the run's database have changed. */
    public RunBuilder watch(String sql, @Nullable Object... parameters) {
        watches.add(new Watched(null, new Query(sql, parameters.clone())));
        return this;
    }

    /** The same, in any database. */
    public RunBuilder watch(DataSource source, String sql, @Nullable Object... parameters) {
        watches.add(new Watched(Objects.requireNonNull(source), new Query(sql, parameters.clone())));
        return this;
    }

    /** Reads watched queries not before each commit, but before the first, at the end, and for a tenth of the time. */
    public RunBuilder compareSparingly(boolean sparingly) {
        isSparing = sparingly;
        return this;
    }

    /** Says that the work reads this replica of the run's database. Watched queries must give the same rows on both. */
    public RunBuilder replica(@Nullable DataSource replica) {
        this.replica = replica;
        return this;
    }

    public RunBuilder payload(@Nullable Object payload) {
        options.setAll(Wire.payload("payload", client.payloads.toTree(payload)));
        return this;
    }

    /** Makes each start a new generation, even if the previous run failed or crashed. */
    public RunBuilder again(boolean again) {
        Wire.flag(options, "again", again);
        return this;
    }

    /** With {@code again}: continues an unfinished generation, and leaves it open after an exception. */
    public RunBuilder resume(boolean resume) {
        this.resume = resume;
        return this;
    }

    /** Declares that the work discards or redoes all that earlier attempts wrote, so the basis counts from here. */
    public RunBuilder afresh(boolean afresh) {
        Wire.flag(options, "afresh", afresh);
        return this;
    }

    /**
     * Declares that the work writes only in transactions that the client sees, so that an attempt that committed none
     * has left nothing. Otherwise every attempt counts as having committed.
     */
    public RunBuilder transactional(boolean transactional) {
        isTransactional = transactional;
        return this;
    }

    /** Runs the work even if rows have changed since an earlier attempt may have committed. The finish says so. */
    public RunBuilder allowMixing(boolean allowed) {
        allowsMixing = allowed;
        return this;
    }

    /** With {@code again}: refuses a new generation until this long after the last grant. */
    public RunBuilder minHold(Duration minHold) {
        options.put("min_hold_ms", minHold.toMillis());
        return this;
    }

    /** Has the coordinator report the name as overdue if it has not finished again within this time. */
    public RunBuilder expectEvery(Duration period) {
        options.put("expect_every_ms", period.toMillis());
        return this;
    }

    /** Says that no person sees a refusal of the start, so that {@code leasectl stuck} lists it. */
    public RunBuilder scheduled(boolean scheduled) {
        Wire.flag(options, "scheduled", scheduled);
        return this;
    }

    /**
     * With true, refuses the start unless every resource belongs to a guarded table. With false, accepts any resource.
     * Without this call, the start is refused only if it cannot pin a type that a set-up file guards.
     */
    public RunBuilder requireGuarded(boolean required) {
        options.put("require_guarded", required);
        return this;
    }

    /** How long to queue if another lease is in the way. By default the start is refused at once. */
    public RunBuilder waitUpTo(Duration wait) {
        this.wait = wait;
        return this;
    }

    /** How long the lease outlives a crashed holder. The default is 30 seconds. */
    public RunBuilder ttl(Duration ttl) {
        this.ttl = ttl;
        return this;
    }

    /** How long the lease is renewed without a {@link Lease#check}. The default is one hour. */
    public RunBuilder timeout(Duration timeout) {
        this.timeout = timeout;
        return this;
    }

    /** Called once, on the client's thread. It must return quickly and not call the client. */
    public RunBuilder onLost(Consumer<Lease> onLost) {
        this.onLost = onLost;
        return this;
    }

    public boolean hasResources() {
        return !resources.isEmpty();
    }

    public boolean hasWatches() {
        return !watches.isEmpty();
    }

    /** Whether each start is a new generation. */
    public boolean isRecurring() {
        return options.has("again") && !resume;
    }

    /** Starts the run and calls the handler. Returning finishes the run; an exception fails it and is rethrown. */
    public <E extends Exception> void execute(Handler<Run, E> handler) throws E {
        Run run = start();
        var scope = new LeaseScope(run);
        try (scope) {
            run.findTransaction(null);
            handler.handle(run);
        } catch (Throwable error) {
            run.complete(error);
            throw error;
        }
        run.complete(null);
    }

    /**
     * Returns once the lease is granted, or throws RefusedException. Throws BasisChangedException if an earlier attempt
     * may have committed part of the work, and rows have changed since.
     */
    public Run start() {
        try {
            Run run = begin();
            Frameworks.FINDERS.forEach(Transaction.Finder::forgetCachedRows);
            return run;
        } catch (RefusedException | BasisChangedException refusal) {
            String outcome = refusal instanceof RefusedException known ? known.outcome() : "basis_changed";
            client.observer.refused(kind, outcome);
            throw refusal;
        }
    }

    /** The predicate gets each refusal that the start would wait out. */
    RunBuilder ofJob(String job, Predicate<JsonNode> endsWait, boolean fastDigests) {
        options.put("job", job);
        givesUp = endsWait;
        prefersFastDigests = fastDigests;
        return this;
    }

    private Guards findGuards() {
        if (client.backend.isInProcess()) {
            return null;
        }
        if (database == null) {
            DataSource usual = isDatabaseChosen || resources.isEmpty() ? null : client.application.defaultDatabase();
            return usual == null ? null : Guards.findUnasked(new Database(usual), resources);
        }
        Guards guards = Guards.find(new Database(database), resources);
        if (options.has("job")) {
            Guards.requireAll(guards, resources);
        }
        return guards;
    }

    private Run begin() {
        List<Watch> placed = placeWatches();
        Guards guards = findGuards();
        var terms = new Attempt.Terms(ttl.toMillis(), timeout.toMillis(), onLost);
        List<ArrayNode> parts = new ArrayList<>();
        Wire.split(resources, Wire.VALUES / 2, TextNode::new, (names, part) -> parts.add(part));
        ObjectNode data = options.deepCopy().put("holder", renewals.link.holder).put("ttl_ms", terms.ttlMs());
        Wire.flag(data, "recurring", isRecurring());
        Wire.flag(data, "more", parts.size() > 1);
        if (!parts.isEmpty()) {
            data.set("resources", parts.remove(0));
        }
        if (guards != null && !guards.pinned().isEmpty()) {
            guards.pinnedTypes().forEach(data.putArray("pinned")::add);
        }
        var start = new Start(renewals.link, kind, name, data, terms.ttlMs(), Link.now() + wait.toMillis(),
                givesUp);
        Run run;
        do {
            run = renewals.link.monitor.get(() -> start.obtain(!wait.isZero(), granted -> take(granted, terms)));
        } while (run == null);
        var attempt = (RunAttempt) run.attempt;
        var basis = new Basis(attempt, guards, placed, client.pinKeepers);
        attempt.checks = basis;
        basis.standIn = client.backend.basisOf(run.grant);
        try {
            attempt.report(attempt.activity.reporting("pinning its rows", () -> {
                cover(attempt, parts);
                if (prefersFastDigests) {
                    placed.forEach(Watch::preferFastForm);
                }
                return basis.fix(Math.max(0, start.until() - Link.now()));
            }));
            attempt.check();
        } catch (RuntimeException error) {
            if (error instanceof RefusedException && (options.has("job") || options.has("scheduled"))) {
                attempt.failUnused(error.getMessage(), "blocked");
            } else {
                attempt.giveBack();
            }
            throw error;
        }
        refuseMixing(attempt);
        if (!run.unguarded().isEmpty()) {
            Link.LOG.warn("{}: no guard blocks edits of {}", run, String.join(", ", run.unguarded()));
        }
        attempt.beginWork();
        return run;
    }

    private Run take(Command granted, Attempt.Terms terms) {
        Set<String> types = resources.stream().map(resource -> resource.split("/", 2)[0]).collect(Collectors.toSet());
        var attempt = new RunAttempt(renewals, granted, terms, types, isRecurring());
        attempt.pace.isSparing = isSparing;
        if (isTransactional) {
            attempt.ledger.note(Ledger.Fact.ALL_SEEN);
        }
        var run = new Run(client, attempt, options.has("afresh"));
        renewals.add(attempt, run, () -> attempt.observeEnd("lost"));
        return run;
    }

    private List<Watch> placeWatches() {
        if (database == null && watches.stream().anyMatch(watch -> watch.source == null)) {
            throw new IllegalStateException("watch(sql) needs a database: set database(dataSource) on the run or the "
                    + "client, or leasehold.database in Spring");
        }
        if (replica != null && watches.stream().allMatch(watch -> watch.source != null && watch.source != database)) {
            throw new IllegalStateException("a replica is checked through watched queries, and the run has none on "
                    + "its database");
        }
        if (hasWatches() && Frameworks.manage(null) && !client.backend.isInTestTransaction()) {
            throw new IllegalStateException("start a run that watches a query before its transaction, which could "
                    + "otherwise read older rows than the watch does");
        }
        return watches.stream().map(watch -> watch.source == null || watch.source == database
                ? new Watch(watch.query, database, replica, watch.source == null)
                : new Watch(watch.query, watch.source, null, false)).toList();
    }

    private void cover(RunAttempt run, List<ArrayNode> parts) {
        for (int i = 0; i < parts.size(); i++) {
            run.activity.text = "covering its resources, part " + (i + 2) + " of " + (parts.size() + 1);
            run.check();
            run.call("cover", Wire.object().set("resources", parts.get(i)), "covered");
        }
        if (!parts.isEmpty()) {
            run.call("begin", Wire.object().put("count", resources.size()), "granted");
        }
    }

    /** It fails rather than releases the run, so that operators see the half-done work. */
    private void refuseMixing(RunAttempt run) {
        if (run.wouldMix() && !allowsMixing) {
            run.failUnused(Messages.WOULD_MIX.of(), "basis_changed");
            throw new BasisChangedException(run + " did not begin: an earlier attempt may have committed part of the "
                    + "work, and its rows have changed since. Discard that output, and then use leasectl start-over, "
                    + "or an attempt with afresh that uses gate instead of once", null);
        }
        if ("changed".equals(run.basis)) {
            Link.LOG.warn(Messages.FINISH_WILL_REPORT.of(run));
        }
    }
}
