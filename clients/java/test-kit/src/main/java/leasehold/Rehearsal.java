package leasehold;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.Comparison.Difference;
import leasehold.Play.Part;
import leasehold.Play.Place;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * Runs a job with and without crashes and edits, and compares the application's tables. It cannot find an error that
 * the undisturbed run also makes. Its public methods are the options of {@link TestLeasehold#rehearse}.
 * Not thread-safe.
 */
public final class Rehearsal {
    /**
     * What a rehearsal has shown.
     *
     * @param crashes how many it has survived
     * @param tables those that it compared
     * @param varying the columns that differ by themselves, of which it compared only whether they are null
     */
    public record Report(int crashes, Set<String> tables, Set<String> varying) {
        @Override
        public String toString() {
            return "The job survived " + crashes + " crashes. Compared: " + String.join(", ", tables) + "."
                    + (varying.isEmpty() ? "" : " Not compared, because they vary: " + String.join(", ", varying));
        }
    }

    /** What a play has left. The error is that of its last call, or null. */
    private record Result(Play play, Snapshot tables, Map<String, String> values, Set<String> finished,
            Exception error) {}

    /** The plays that {@link Edits} asks for. */
    private final class Stage implements Edits.Plays {
        private final Result expected;

        Stage(Result expected) {
            this.expected = expected;
        }

        @Override
        public Snapshot playAfter(JobPeriod.Action edit) throws Exception {
            prepare();
            Play play = backend.play = new Play(backend, tables, null);
            try {
                edit.run();
                return tablesOf(finish(play, expected.finished, null));
            } catch (Exception | AssertionError refusal) {
                Link.LOG.info("The rehearsal gives up an edit: {}", refusal.toString());
                return null;
            }
        }

        @Override
        public Snapshot playAround(Place place, JobPeriod.Action edit, Edits.Event event) throws Exception {
            if (event != Edits.Event.NOTHING) {
                return tablesOf(crash(place, event == Edits.Event.CRASH_AND_START_OVER, expected.finished, edit));
            }
            prepare();
            Play play = backend.play = new Play(backend, tables, place);
            play.event = () -> {
                try {
                    edit.run();
                } catch (Exception refusal) {
                    Link.LOG.info("The rehearsal gives up an edit: {}", refusal.toString());
                }
            };
            return tablesOf(finish(play, expected.finished, null));
        }

        @Override
        public Set<String> repeat() throws Exception {
            Rehearsal.this.repeat(expected);
            return backend.play.queries;
        }

        @Override
        public void clearCaches() {
            backend.transactions.clearCaches();
        }

        private Snapshot tablesOf(Result result) {
            return result.finished.containsAll(expected.finished) ? result.tables : null;
        }
    }

    /** A job that continues needs one after the crash, and one that finds a loss on its way needs two. */
    private static final int CALLS = 4;
    private static final int PARTS = 12;
    private static final int VALUE_CHARACTERS = 300;

    private final TestLeasehold kit;
    private final InProcess backend;
    private final JobPeriod.Action reset;
    private final JobPeriod.Action job;
    private final Set<String> ignored = new HashSet<>();
    private final Map<String, Callable<?>> values = new LinkedHashMap<>();
    private final Snapshot.Reader tables = new Snapshot.Reader();
    private final Comparison comparison = new Comparison(ignored);
    /** Null unless the test has named them. */
    private Set<String> guarded;
    private boolean edits = true;
    private boolean failsOnDoubts;

    Rehearsal(TestLeasehold kit, InProcess backend, JobPeriod.Action reset, JobPeriod.Action job) {
        this.kit = kit;
        this.backend = backend;
        this.reset = reset;
        this.job = job;
    }

    /** Leaves out tables, such as a log of attempts, and columns, named {@code table.column}. */
    public Rehearsal ignore(String... names) {
        Stream.of(names).forEach(name -> ignored.add(name.toLowerCase(Locale.ROOT)));
        return this;
    }

    /** Also compares this value by its text, such as what a fake bank has received. The reset must clear it. */
    public Rehearsal compare(String name, Callable<?> value) {
        values.put(name, value);
        return this;
    }

    /** Names all tables that production guards for this job, also children. Otherwise the rehearsal guesses them. */
    public Rehearsal guarded(String... names) {
        guarded = Stream.of(names).map(name -> name.toLowerCase(Locale.ROOT)).collect(Collectors.toSet());
        return this;
    }

    /** Fails where it would only warn, as it does of a table that the chunks read and nothing may protect. */
    public Rehearsal failOnDoubts() {
        failsOnDoubts = true;
        return this;
    }

    /** Whether it also edits the job's inputs, as it does by default. */
    public Rehearsal edits(boolean isWanted) {
        edits = isWanted;
        return this;
    }

    Report run() throws Exception {
        if (backend.isInTestTransaction()) {
            throw new IllegalStateException("a rehearsal must commit, so remove @Transactional from the test; in a "
                    + "slice such as @DataJpaTest, add @Transactional(propagation = NOT_SUPPORTED)");
        }
        try {
            Result expected = learn();
            int crashes = 0;
            for (boolean startsOver : new boolean[] {false, true}) {
                for (Place place : choosePlaces(expected)) {
                    if (!startsOver || place.part().canDiscard()) {
                        Result found = crash(place, startsOver, expected.finished, () -> { });
                        requireSame(expected, found, place);
                        crashes += found.play.hasCrashed() ? 1 : 0;
                    }
                }
            }
            if (edits) {
                edit(expected);
            }
            Set<String> compared = new TreeSet<>(expected.tables.tables().keySet());
            compared.removeAll(ignored);
            var report = new Report(crashes, compared, comparison.varying);
            Link.LOG.info("{}", report);
            return report;
        } finally {
            backend.play = null;
        }
    }

    /** In the middle of each step of the first period, because an edit comes too late for one that has finished. */
    private void edit(Result expected) throws Exception {
        Play first = expected.play;
        String run = first.outlines.keySet().iterator().next();
        List<Place> places = choosePlaces(expected).stream().filter(place -> place.part().run().equals(run))
                .map(place -> new Place(place.part(), Math.max(1, place.chunks() / 2), place.chunks(), false))
                .distinct().toList();
        var protection = Protection.of(first.outlines.get(run), expected.tables, tables, guarded);
        List<String> doubts = new Edits(new Stage(expected), tables, comparison, protection)
                .rehearse(first, expected.tables, first.outlines.get(run), places);
        if (failsOnDoubts && !doubts.isEmpty()) {
            throw new AssertionError("The job's results were right, but " + String.join("\nAlso, ", doubts));
        }
        doubts.forEach(doubt -> Link.LOG.warn("The rehearsal has passed, but {}", doubt));
    }

    /** Returns the undisturbed result. */
    private Result learn() throws Exception {
        Result first = playUndisturbed(true);
        Snapshot before = first.play.beginnings.get(0);
        if (comparison.findUnknown(before) != null) {
            throw new IllegalArgumentException("cannot ignore " + comparison.findUnknown(before) + ": there is no such "
                    + "table or table.column, only " + before.tables().keySet());
        }
        if (!first.play.hasEnoughChunks()) {
            throw new AssertionError("The test's data fills only one chunk, so a crash would prove nothing. Add rows "
                    + "for at least three chunks, or make the chunks smaller.");
        }
        if (values.isEmpty() && comparison.compare(before, first.tables).isEmpty()) {
            throw new AssertionError("The job changed none of the tables " + before.tables().keySet() + ", so there is "
                    + "nothing to compare. Add data for its period, or compare a value.");
        }
        Thread.sleep(1000 - System.currentTimeMillis() % 1000); // so that times in whole seconds differ too
        repeat(first);
        return first;
    }

    /** Learns from another undisturbed run which columns vary. */
    private void repeat(Result first) throws Exception {
        Result second = playUndisturbed(false);
        comparison.learn(first.play.beginnings.get(0), first.tables, second.tables, tables.references);
        String differences = describeDifferences(first, second);
        if (!differences.isEmpty()) {
            throw new AssertionError("Two undisturbed runs gave different results." + differences + "\nLikely cause: "
                    + Advice.UNDISTURBED);
        }
    }

    private void prepare() throws Exception {
        Instant time = backend.time;
        kit.reset();
        backend.time = time;
        backend.useNewFences();
        reset.run();
    }

    /** Calls until no further period finishes, because one job may wait for another. */
    private Result playUndisturbed(boolean isFirst) throws Exception {
        prepare();
        Play play = backend.play = new Play(backend, tables, null);
        Exception error = null;
        for (int finished = -1; error == null && finished < play.findFinished().size();) {
            finished = play.findFinished().size();
            error = call();
        }
        if (error != null || play.findFinished().isEmpty()) {
            throw new AssertionError(isFirst ? "The job does not finish even without a crash: " + explain(error)
                    + (error == null ? Advice.NOTHING_OWED : "") : "The job did not finish its second undisturbed run: "
                    + explain(error) + "\nLikely cause: " + Advice.UNDISTURBED, error);
        }
        return collect(play, null);
    }

    private Result crash(Place place, boolean startsOver, Set<String> due, JobPeriod.Action edit) throws Exception {
        prepare();
        Play play = backend.play = new Play(backend, tables, place);
        Exception error = null;
        for (int count = 0; count < due.size() && !play.hasCrashed(); count++) {
            error = call();
        }
        edit.run();
        Snapshot crashed = tables.read();
        if (startsOver && play.hasCrashed()) {
            backend.jobs.spoil(place.part().run());
        }
        Result found = finish(play, due, error);
        return play.beginnings.size() < 2 ? found : new Result(play, found.tables.withoutRetired(
                play.outlines.get(place.part().run()), play.beginnings.get(0), crashed, play.beginnings.get(1)),
                found.values, found.finished, found.error);
    }

    /** The error is that of the call before, or null. */
    private Result finish(Play play, Set<String> due, Exception last) throws Exception {
        Exception error = last;
        for (int count = 0; count < CALLS + due.size() && !play.findFinished().containsAll(due)
                && !(error instanceof CheckFailedException); count++) {
            error = call();
        }
        return collect(play, error);
    }

    /** Inside and after the first, a middle and the last two chunks of each step, in each job's first period. */
    private static List<Place> choosePlaces(Result expected) {
        Map<String, Part> parts = new LinkedHashMap<>();
        expected.play.chunks.keySet().stream().filter(part -> expected.finished.contains(part.run()))
                .forEach(part -> parts.putIfAbsent(part.run().replaceFirst("^([^/]*/[^/]*/).*", "$1")
                        + part.name().replaceFirst("( \\d+/\\d+|:.*)$", ""), part)); // a step's parts run the same code
        List<Place> places = new ArrayList<>();
        for (Part part : parts.values().stream().limit(PARTS).toList()) {
            int count = expected.play.chunks.get(part);
            IntStream.of(1, count / 2 + 1, Math.max(1, count - 1), count).distinct().forEach(chunk -> {
                places.add(new Place(part, chunk, count, true));
                places.add(new Place(part, chunk, count, false));
            });
        }
        return places;
    }

    private void requireSame(Result expected, Result found, Place place) throws Exception {
        boolean hasFinished = found.finished.containsAll(expected.finished);
        if (hasFinished && !describeDifferences(expected, found).isEmpty()) {
            repeat(expected); // a coarse time may have been equal twice
        }
        String differences = describeDifferences(expected, found);
        if (hasFinished && differences.isEmpty()) {
            return;
        }
        List<Snapshot> beginnings = found.play.beginnings;
        boolean hasStartedOver = beginnings.size() > 1;
        Collection<String> leftovers = !hasStartedOver ? List.of() : comparison
                .compare(beginnings.get(0), beginnings.get(1)).stream().map(Difference::table).toList();
        throw new AssertionError("After a crash " + place + ", the job " + (hasStartedOver ? "started over" : "went on")
                + ", and " + (hasFinished ? "finished with another result." : "did not finish: " + explain(found.error))
                + differences + "\nLikely cause: " + Advice.of(hasStartedOver, leftovers, place.part().canDiscard(),
                        found.error, comparison.compare(expected.tables, found.tables))
                + (comparison.varying.isEmpty() ? "" : "\nShown as *, because they vary: "
                        + String.join(", ", comparison.varying)), hasFinished ? null : found.error);
    }

    /** Each on a new line. */
    private String describeDifferences(Result expected, Result found) {
        Stream<String> ofValues = values.keySet().stream()
                .filter(name -> !expected.values.get(name).equals(found.values.get(name)))
                .map(name -> "The value '" + name + "' differs.\n  expected: "
                        + Wire.reason(expected.values.get(name), VALUE_CHARACTERS) + "\n  found: "
                        + Wire.reason(found.values.get(name), VALUE_CHARACTERS));
        return Stream.concat(comparison.compare(expected.tables, found.tables).stream(), ofValues)
                .map(difference -> "\n" + difference).collect(Collectors.joining());
    }

    private Result collect(Play play, Exception error) throws Exception {
        Map<String, String> texts = new LinkedHashMap<>();
        for (String name : values.keySet()) {
            texts.put(name, textOf(values.get(name).call()));
        }
        return new Result(play, tables.read(), texts, play.findFinished(), error);
    }

    private String explain(Exception error) {
        synchronized (backend) {
            return error != null ? error.toString() : backend.decisions.reports.isEmpty() ? "it reported no reason."
                    : backend.decisions.reports.toString();
        }
    }

    /** The order of a set or map is no difference. */
    private static String textOf(Object value) {
        Object entries = value instanceof Map<?, ?> map ? map.entrySet() : value;
        return !(entries instanceof Set<?> set) ? String.valueOf(value)
                : set.stream().map(String::valueOf).collect(Collectors.toCollection(TreeSet::new)).toString();
    }

    /** Returns its exception, or null. */
    private Exception call() {
        Exception error = null;
        try {
            job.run();
        } catch (Exception thrown) {
            error = thrown;
        }
        if (backend.play.hasTimer) {
            throw new IllegalStateException("a @Scheduled method has begun a job during the rehearsal; turn its timer "
                    + "off in the test, for example with the cron expression -");
        }
        return error;
    }
}
