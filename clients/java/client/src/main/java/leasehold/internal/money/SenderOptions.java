package leasehold.internal.money;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import javax.sql.DataSource;
import leasehold.Sender;

/** What the application has declared in a {@link Sender}, which changes only a copy that it has not yet published. */
public final class SenderOptions implements Cloneable {
    public static final Sender.Hold NO_HOLD = (connection, transfer) -> null;

    public Sender.BankCall send;
    /** The lookup is null if the bank has none. */
    public Sender.DatedLookup find;
    public Sender.Hold hold = NO_HOLD;
    /** This is null unless the worker rechecks holds by itself. */
    public HoldRechecks rechecks;
    public Sender.Recorder recorder = (connection, transfer, receipt) -> { };
    public Sender.ReturnRecorder returned = (connection, transfer, reason) -> { };
    /** The bank remembers a key for this many seconds. It is 0 if that is unknown. */
    public long keysLastS;
    /** The seal must have this column as its payee, unless it is null. */
    public String payee;
    /** These are the runs, each with its payee's column, whose job has released no other column. */
    final Set<List<String>> checkedPayees = ConcurrentHashMap.newKeySet();
    public DataSource database;
    /** If this is set, the Sender takes the database that the sealed job declares. */
    public boolean followsJob;

    /** Returns a changed copy. */
    public SenderOptions with(Consumer<SenderOptions> change) {
        try {
            SenderOptions copy = (SenderOptions) super.clone();
            change.accept(copy);
            return copy;
        } catch (CloneNotSupportedException impossible) {
            throw new AssertionError(impossible);
        }
    }
}
