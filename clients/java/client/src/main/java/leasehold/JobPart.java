package leasehold;

import java.io.Serializable;
import java.sql.Connection;
import leasehold.internal.attempt.Checks;
import leasehold.internal.job.Call;
import leasehold.internal.job.Chunks;

/** A part of a job for another process. It holds no secret; send it as JSON, or serialized. */
public record JobPart(Permit permit, String period, String name) implements Serializable {
    /** The value for the fence column of a fenced table. */
    public long fence() {
        return permit.fence();
    }

    /** See {@link JobPeriod#connection}. */
    public Connection connection() {
        return Chunks.lendConnection();
    }

    /** Like {@link JobPeriod#inChunks}, in the client's database. The client connects to no broker for it. */
    public <P> void inChunks(Leasehold client, P start, JobPeriod.Chunk<P> work) {
        Lease lease = Transaction.leaseOf(client, permit);
        if (!permit.hasPin()) {
            lease.attempt.checks = new Checks() { };
        }
        Call.runPart(JobCall.historyOf(client, client.application, client.database, permit.kind(), permit.name()),
                lease, lease.attempt, name, start, work);
    }
}
