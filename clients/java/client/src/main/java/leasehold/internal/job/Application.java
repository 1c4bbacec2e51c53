package leasehold.internal.job;

import java.sql.Connection;
import java.util.function.Supplier;
import javax.sql.DataSource;
import leasehold.JobCall;
import leasehold.Run;
import leasehold.RunBuilder;
import leasehold.internal.job.store.JdbcTransactions;
import leasehold.internal.job.store.Transactions;

/** What a framework knows about the application. The defaults are those of plain JDBC. */
public interface Application {
    /**
     * A sealed job that the application declares.
     *
     * @param database null if the job uses the client's database
     * @param terms null unless the job has a calendar that is known outside its calls
     * @param holdingCall makes the job's call; null unless a late change holds its release
     */
    record Job(String kind, DataSource database, Application application, CalendarCall.Terms terms,
            Supplier<JobCall> holdingCall) {}

    /** Returns the sealed job with that name, or null if there is none or several. A kind of null stands for any. */
    default Job findJob(String kind, String name) {
        return null;
    }

    /** Returns the database that the application means if it names none, or null. */
    default DataSource defaultDatabase() {
        return null;
    }

    /** Returns the connection of the thread's transaction, or null if there is none or several. */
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
