package leasehold;

import java.sql.Connection;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import javax.sql.DataSource;
import leasehold.annotation.Nullable;
import leasehold.internal.job.Application;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.money.Sending;
import leasehold.internal.text.Say;

/** A handler of items that sends each transfer of {@link JobCall#release} once. Immutable. */
public final class Sender implements Handler<Item, Exception> {
    /** It runs outside any transaction. */
    @FunctionalInterface
    public interface BankCall {
        /** Returns the bank's receipt, or null. */
        @Nullable String call(Transfer transfer) throws Exception;
    }

    /** In Spring, repositories and templates are in the same transaction as the connection. */
    @FunctionalInterface
    public interface Recorder {
        void record(Connection connection, Transfer transfer, @Nullable String receipt) throws Exception;
    }

    private final BankCall send;
    private final BankCall find;
    private final Recorder recorder;
    private final DataSource database;
    private final boolean followsJob;

    /**
     * {@code send} calls the bank. Any exception but {@link TransferRefusedException} and
     * {@link BankUnavailableException} means that the bank may have paid.
     */
    public Sender(BankCall send) {
        this(Objects.requireNonNull(send), null, (connection, transfer, receipt) -> { }, null, false);
    }

    private Sender(BankCall send, BankCall find, Recorder recorder, DataSource database, boolean followsJob) {
        this.send = send;
        this.find = find;
        this.recorder = recorder;
        this.database = database;
        this.followsJob = followsJob;
    }

    /**
     * Returns the receipt of a transfer with that reference, or null if the bank has none. Without it, a person decides
     * each transfer whose result is unknown.
     */
    public Sender find(BankCall lookup) {
        return new Sender(send, Objects.requireNonNull(lookup), recorder, database, followsJob);
    }

    /** Writes in the transaction that records the transfer as sent. */
    public Sender record(Recorder write) {
        return new Sender(send, find, Objects.requireNonNull(write), database, followsJob);
    }

    /** That of the job. The default is the client's. */
    public Sender database(DataSource source) {
        return new Sender(send, find, recorder, source, false);
    }

    /** For framework integrations: unless it has a database, it takes the one that the job declares. */
    public Sender followingJob() {
        return new Sender(send, find, recorder, database, database == null);
    }

    @Override
    public void handle(Item item) {
        String[] names = item.name().split("/", 4);
        if (names.length < 4) {
            item.fail(Say.NO_TRANSFER.of(), false);
            return;
        }
        Leasehold client = item.client;
        Application.Job job = followsJob ? client.application.findJob(names[0], names[1]) : null;
        DataSource source = database != null ? database
                : job != null && job.database() != null ? job.database() : client.database;
        var history = JobCall.historyOf(client, job != null ? job.application() : client.application, source, names[0],
                names[1] + "/" + names[2]);
        Sending.End end = new Sending(item, history, client.backend.transferTables(), send, find, recorder).run();
        if (end.delayS() > 0) { // which uses no attempt, so no transfer dies of an outage, and counts for the brake
            Link.LOG.warn("{} is put off: {}", item, end.reason());
            item.later(Duration.ofSeconds(end.delayS()), end.reason());
        } else if (end.reason() != null) {
            Link.LOG.warn("{} has ended: {}", item, end.reason());
            item.verdict = new Item.Verdict("fail", Wire.failure(end.reason(), false).put("code", end.code()));
        } else if (end.code() != null) {
            item.finish(Map.of(end.code(), true));
        }
    }
}
