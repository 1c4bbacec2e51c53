package leasehold.internal.job.spec;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import leasehold.internal.job.output.TableUsage;

/** What a rehearsal must know of a period's declaration. Tables have no schema, and are in lower case. */
public final class JobOutline {
    private static final Pattern CHILD = Pattern.compile("(?is)\\S+\\s+REFERENCES\\s.*");

    private final JobSpec spec;

    public JobOutline(JobSpec spec) {
        this.spec = spec;
    }

    /** Returns the types of the guarded resources that the period reads. */
    public Set<String> types() {
        return spec.basis().guardTypes().get();
    }

    /** Returns all words of the watched queries. */
    public Set<String> watchedWords() {
        return spec.basis().watchedWords();
    }

    /** Returns the tables that the watched queries read from. */
    public Set<String> watchedTables() {
        return spec.basis().watchedTables();
    }

    public Set<String> exempt() {
        return spec.basis().exemptTables();
    }

    /** Tells whether the job reads the output of a job that comes before it. */
    public boolean hasEarlierJob() {
        return spec.hasEarlierJob();
    }

    /** Tells whether the table belongs neither to Leasehold nor to a framework. */
    public static boolean isApplicationTable(String table) {
        return TableUsage.isApplicationTable(table);
    }

    public List<String> output() {
        return spec.output().tables();
    }

    /** Returns the tables of the output whose rows belong to the period through a foreign key. */
    public Set<String> children() {
        List<String> entries = spec.output().entries();
        return IntStream.range(0, entries.size()).filter(index -> CHILD.matcher(entries.get(index)).matches())
                .mapToObj(output()::get).collect(Collectors.toSet());
    }

    /** Returns the tables that the guard of that type protects. Throws if the database has no guards. */
    public static Set<String> findGuarded(Connection connection, String type) throws SQLException {
        return BasisSpec.findGuarded(connection, Set.of(type));
    }
}
