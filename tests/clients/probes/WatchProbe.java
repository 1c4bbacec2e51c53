import java.sql.DriverManager;
import leasehold.internal.basis.Query;

/** Prints the text to which each query is reduced. The first argument is a JDBC URL. */
public final class WatchProbe {
    public static void main(String[] words) throws Exception {
        try (var connection = DriverManager.getConnection(words[0])) {
            for (int i = 1; i < words.length; i++) {
                System.out.println("text " + new Query(words[i], new Object[0]).read(connection));
            }
        }
    }
}
