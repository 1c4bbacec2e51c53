import leasehold.BasisChangedException;
import leasehold.Leasehold;
import org.postgresql.ds.PGSimpleDataSource;

/** Makes one attempt of a run that watches a query, and fails it. The arguments are a JDBC URL, a name and SQL. */
public final class AttemptProbe {
    public static void main(String[] words) {
        var source = new PGSimpleDataSource();
        source.setUrl(words[0]);
        try (var client = Leasehold.builder().database(source).build()) {
            var run = client.run("settlement", words[1]).watch(words[2]).start();
            System.out.println("attempt began");
            run.fail("halfway", true);
        } catch (BasisChangedException refused) {
            System.out.println("attempt refused");
        }
    }
}
