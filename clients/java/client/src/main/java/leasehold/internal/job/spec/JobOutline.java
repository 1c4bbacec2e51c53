package leasehold.internal.job.spec;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import leasehold.internal.job.checks.TableProtectionCheck;
import leasehold.internal.job.output.TableUsage;

/** What a rehearsal must know of a period's declaration. Tables have no schema, and are in lower case. */
public final class JobOutline {
    private static final Pattern CHILD = Pattern.compile("(?is)\\S+\\s+REFERENCES\\s.*");

    private final JobSpec declared;

    public JobOutline(JobSpec declared) {
        this.declared = declared;
    }

    /** Those of the resources that it reads. */
    public Set<String> types() {
        return declared.coverage().types().get();
    }

    /** The words of its watched queries. */
    public Set<String> watchedWords() {
        return declared.coverage().watchedWords();
    }

    /** The tables that its watched queries read from. */
    public Set<String> watchedTables() {
        return declared.coverage().watchedTables();
    }

    public Set<String> exempt() {
        return declared.coverage().exempt().stream().map(TableUsage::bare).collect(Collectors.toSet());
    }

    /** Whether it reads the output of a job that comes before it. */
    public boolean hasEarlierJob() {
        return declared.after() != null;
    }

    /** Whether it is no table of Leasehold's or of a framework's. */
    public static boolean isUsers(String table) {
        return TableUsage.isUsers(table);
    }

    public List<String> output() {
        return declared.output().tables();
    }

    /** Those of the output whose rows belong to the period through a foreign key. */
    public Set<String> children() {
        List<String> entries = declared.output().entries();
        return IntStream.range(0, entries.size()).filter(at -> CHILD.matcher(entries.get(at)).matches())
                .mapToObj(output()::get).collect(Collectors.toSet());
    }

    /** Throws if the database has no guards. */
    public static Set<String> findGuarded(Connection connection, String type) throws SQLException {
        return TableProtectionCheck.findGuarded(connection, Set.of(type));
    }
}
