package leasehold;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import leasehold.Comparison.Difference;
import leasehold.Input.Change;
import leasehold.Play.Place;
import leasehold.Snapshot.Column;
import leasehold.internal.job.spec.BasisSpec;
import leasehold.internal.job.spec.JobOutline;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** A rehearsal's second half: it edits one input at a time, and compares with a run that began on the edited data. */
final class Edits {
    /** What accompanies an edit in the middle of a period. */
    enum Event { NOTHING, CRASH, CRASH_AND_START_OVER }

    /** Each play resets the database, and returns the tables; or null if the job does not finish. */
    interface Plays {
        Snapshot playAfter(JobPeriod.Action edit) throws Exception;

        Snapshot playAround(Place place, JobPeriod.Action edit, Event event) throws Exception;

        /** Learns from another undisturbed run which columns vary, and returns its queries. */
        Set<String> repeat() throws Exception;

        void clearCaches();
    }

    private interface Trial {
        Snapshot play(JobPeriod.Action edit) throws Exception;
    }

    private static final int QUERY_CHARACTERS = 200;
    private static final String CACHED = Messages.INPUT_CACHED.of("@Cacheable, Hibernate's second-level cache") + ".";

    private final Plays plays;
    private final Snapshot.Reader database;
    private final Comparison comparison;
    private final Protection protection;
    /** The columns that the job changes. */
    private final Set<String> written = new HashSet<>();
    private final List<Input> followed = new ArrayList<>();
    /** Those whose edit has not changed the result. */
    private final List<Input> unfollowed = new ArrayList<>();
    private final List<String> doubts = new ArrayList<>();
    private Snapshot unedited;

    Edits(Plays plays, Snapshot.Reader database, Comparison comparison, Protection protection) {
        this.plays = plays;
        this.database = database;
        this.comparison = comparison;
        this.protection = protection;
    }

    /** The play is the first undisturbed one, and has left the tables {@code after}. Returns its doubts. */
    List<String> rehearse(Play first, Snapshot after, JobOutline job, List<Place> places) throws Exception {
        List<Input> inputs = findInputs(first.beginnings.get(0), after, job);
        unedited = after.only(written);
        for (Input input : inputs) {
            rehearse(input, places);
        }
        plays.clearCaches();
        Set<String> once = new TreeSet<>(first.queries);
        once.removeAll(plays.repeat()); // which also leaves the tables as a test expects them
        once.forEach(this::refuseKept);
        Link.LOG.info("The job followed edits of these columns, where every rate that it reads belongs: {}", followed);
        Set<String> assumed = followed.stream().map(Input::table).collect(Collectors.toCollection(TreeSet::new));
        assumed.removeAll(protection.named());
        if (!protection.isCertain() && !assumed.isEmpty()) {
            doubts.add("assumed that " + assumed + " is guarded; call guarded to check that");
        }
        if (protection.isCertain() && !job.hasEarlierJob()) {
            after.tables().keySet().forEach(table -> doubtRead(table, first.reads.contains(Snapshot.bare(table)), job));
        }
        return doubts;
    }

    /** A child that the amounts depend on is taken for guarded. One that is only loaded is easily overlooked. */
    private void doubtRead(String table, boolean isNamedByChunks, JobOutline job) {
        String bare = Snapshot.bare(table);
        boolean isFollowed = followed.stream().anyMatch(input -> input.table().equals(table));
        boolean isRead = isNamedByChunks && JobOutline.isApplicationTable(bare) && !job.exempt().contains(bare)
                && !job.output().contains(bare) && written.stream().noneMatch(column -> column.startsWith(table + "."));
        boolean isGuarded = protection.named().contains(table)
                && (isFollowed || !protection.children().contains(table));
        if (isRead && !isGuarded) {
            doubts.add(Messages.UNPROTECTED_READ_REHEARSED.of(table, "exempt = \"" + table + "\"",
                    "watch = \"SELECT * FROM " + table + "\""));
        }
    }

    /** Also finds the columns that are written. */
    private List<Input> findInputs(Snapshot before, Snapshot after, JobOutline job) {
        List<Input> inputs = new ArrayList<>();
        after.tables().forEach((table, contents) -> {
            String bare = Snapshot.bare(table);
            boolean isHarmless = job.exempt().contains(bare) || job.output().contains(bare);
            for (int at = 0; at < contents.columns().size(); at++) {
                Column column = contents.columns().get(at);
                String name = table + "." + column.name();
                var values = Comparison.valuesOf(before.tables().get(table), at);
                Input input = Input.of(table, column, values.keySet());
                if (!values.equals(Comparison.valuesOf(contents, at))) {
                    written.add(name);
                } else if (input != null && !isHarmless && comparison.compares(table, name)
                        && !database.keys.contains(name) && !database.references.containsKey(name)) {
                    inputs.add(input);
                }
            }
        });
        return inputs;
    }

    private void rehearse(Input input, List<Place> places) throws Exception {
        for (Change change : input.changes()) {
            Snapshot expected = play(input, change, plays::playAfter);
            if (expected == null) {
                continue; // a constraint or the job's own check refuses such data
            }
            if (isSame(expected, unedited)) {
                unfollowed.add(input);
                return;
            }
            followed.add(input);
            for (Place place : places) {
                if (!protection.covers(input.table())) { // a Batch job may start over after any crash
                    interrupt(input, change, place, Event.CRASH, expected);
                    interrupt(input, change, place, Event.NOTHING, expected);
                } else if (place.part().canDiscard()) { // or it waits for an operator
                    interrupt(input, change, place, Event.CRASH_AND_START_OVER, expected);
                }
            }
            return;
        }
    }

    /** Without a start-over, a result from the old data alone is right too, and a new process has no cache. */
    private void interrupt(Input input, Change change, Place place, Event event, Snapshot expected) throws Exception {
        boolean startsOver = event == Event.CRASH_AND_START_OVER;
        Snapshot found = play(input, change, edit -> plays.playAround(place, () -> {
            edit.run();
            if (event == Event.CRASH) {
                plays.clearCaches();
            }
        }, event));
        if (found == null || isSame(expected, found) || !startsOver && isSame(unedited, found)) {
            return;
        }
        plays.repeat(); // a coarse time may have been equal twice
        Snapshot again = play(input, change, plays::playAfter);
        List<Difference> differences = comparison.compare(expected, found);
        if (again != null && isSame(expected, again) && !differences.isEmpty()) {
            throw new AssertionError("After " + (event == Event.NOTHING ? "" : "a crash and ") + "an edit (" + input
                    + " " + change.operation() + ") " + place + ", the job finished with another result than if it "
                    + "begins after the edit."
                    + differences.stream().map(one -> "\n" + one).collect(Collectors.joining())
                    + "\nLikely cause: " + (startsOver ? CACHED : Messages.INPUT_UNPROTECTED.of(input.table()) + "."));
        }
    }

    /** A field that outlives every run hides each edit. An unprotected table may be one that never changes. */
    private void refuseKept(String query) {
        Set<String> words = BasisSpec.wordsOf(query);
        for (Input input : unfollowed) {
            if (words.contains(Snapshot.bare(input.table()))
                    && (words.contains(input.column().name()) || query.replace("(*)", "").contains("*"))) {
                String fact = "reads " + input + " only in its first run: " + Wire.reason(query, QUERY_CHARACTERS);
                if (protection.named().contains(input.table())) {
                    throw new AssertionError("The job " + fact + "\nLikely cause: " + CACHED);
                }
                doubts.add("the job " + fact);
            }
        }
    }

    /** It begins without caches. The edit is undone, because a reset need not restore the inputs. */
    private Snapshot play(Input input, Change change, Trial trial) throws Exception {
        boolean[] isEdited = {false};
        plays.clearCaches();
        try {
            Snapshot tables = trial.play(() -> {
                database.change(input.table(), input.column(), change.operation());
                isEdited[0] = true;
            });
            return tables == null || !isEdited[0] ? null : tables.only(written);
        } finally {
            if (isEdited[0]) {
                database.change(input.table(), input.column(), change.inverse());
            }
            plays.clearCaches();
        }
    }

    private boolean isSame(Snapshot one, Snapshot other) {
        return comparison.compare(one, other).isEmpty();
    }
}
