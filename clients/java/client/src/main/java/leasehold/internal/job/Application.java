package leasehold.internal.job;

import javax.sql.DataSource;
import leasehold.Run;
import leasehold.RunBuilder;

/** What a framework knows about the application. The defaults are those of plain JDBC. */
public interface Application {
    /** The database that the application means if it names none, or null. */
    default DataSource defaultDatabase() {
        return null;
    }

    default Transactions transactionsOf(DataSource database) {
        return new JdbcTransactions(database);
    }

    default Run start(RunBuilder options) {
        return options.start();
    }
}
