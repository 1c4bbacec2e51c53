package leasehold.internal.job;

import java.sql.Connection;
import javax.sql.DataSource;
import leasehold.Run;
import leasehold.RunBuilder;
import leasehold.internal.job.store.JdbcTransactions;
import leasehold.internal.job.store.Transactions;

/** What a framework knows about the application. The defaults are those of plain JDBC. */
public interface Application {
    /**
     * A sealed job that the application declares.
     *
     * @param database null for the client's
     * @param terms null unless it has a calendar that is known outside its calls
     */
    record Job(String kind, DataSource database, Application application, CalendarCall.Terms terms) {}

    /** Null if there is none, or several. A kind of null stands for any. */
    default Job findJob(String kind, String name) {
        return null;
    }

    /** The database that the application means if it names none, or null. */
    default DataSource defaultDatabase() {
        return null;
    }

    /** That of the thread's transaction. Null if there is none, or several. */
    default Connection currentConnection() {
        return null;
    }

    default Transactions transactionsOf(DataSource database) {
        return new JdbcTransactions(database);
    }

    default Run start(RunBuilder options) {
        return options.start();
    }
}
