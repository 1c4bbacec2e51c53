package leasehold.internal.files;

import java.sql.Connection;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.Handler;
import leasehold.Outbox;
import leasehold.internal.jdbc.OutboxTable;

/** The application's database, with the outbox of one kind. Each call is a transaction of its own. */
public record OutboxDatabase(String kind, Outbox outbox, Runner runner) {
    public interface Runner {
        void inTransaction(Handler<Connection, Exception> work) throws Exception;
    }

    interface Query<T> {
        T run(Connection connection) throws Exception;
    }

    OutboxTable table() {
        return outbox.table();
    }

    void inTransaction(Handler<Connection, Exception> work) throws Exception {
        runner.inTransaction(work);
    }

    <T> T query(Query<T> query) throws Exception {
        var result = new AtomicReference<T>();
        inTransaction(connection -> result.set(query.run(connection)));
        return result.get();
    }
}
