package leasehold;

import java.io.Serializable;
import java.sql.Connection;
import java.time.ZonedDateTime;
import leasehold.internal.attempt.Checks;
import leasehold.internal.job.chunks.RemotePart;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.TransactionScope;

/** A part of a job for another process. It holds no secret; send it as JSON, or serialized. */
public record JobPart(Permit permit, String period, String name) implements Serializable {
    /** The value for the fence column of a fenced table. */
    public long fence() {
        return permit.fence();
    }

    /** See {@link JobPeriod#connection}. */
    public Connection connection() {
        return TransactionScope.lendConnection();
    }

    /** See {@link JobPeriod#start}. Call it inside a chunk. */
    public ZonedDateTime start() {
        return TransactionScope.currentSpan().bounded().start();
    }

    /** See {@link JobPeriod#end}. Call it inside a chunk. */
    public ZonedDateTime end() {
        return TransactionScope.currentSpan().bounded().end();
    }

    /** Like {@link JobPeriod#inChunks}, in the client's database. The client connects to no broker for it. */
    public <P> void inChunks(Leasehold client, P start, JobPeriod.Chunk<P> work) {
        Lease lease = Transaction.leaseOf(client, permit);
        if (!permit.hasPin()) {
            lease.attempt.checks = new Checks() { };
        }
        JobStore store = JobCall.storeOf(client, client.application, client.database, permit.kind(), permit.name());
        client.stopping.enter();
        try {
            new RemotePart(store, lease, client.stopping, period).run(lease.attempt, name, start, work);
        } finally {
            client.stopping.leave();
        }
    }
}
