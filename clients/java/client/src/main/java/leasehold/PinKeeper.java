package leasehold;

import java.sql.SQLException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import javax.sql.DataSource;

/**
 * Extends a client's pins in one database, on a thread of its own. While there are any it keeps one connection, so that
 * neither an exhausted pool nor a slow database holds up the other's work.
 */
final class PinKeeper {
    private static final long TICK_MS = 50;
    private static final int SILENCE_MS = 15000; // then the connection is replaced; a call takes milliseconds

    private final Map<DataSource, PinKeeper> keepers;
    private final DataSource source;
    private final Set<Pin> pins = ConcurrentHashMap.newKeySet();
    private final ReentrantLock turn = new ReentrantLock(true);
    private Borrowed reserved;
    private boolean isRetired;

    private PinKeeper(Map<DataSource, PinKeeper> keepers, DataSource source) {
        this.keepers = keepers;
        this.source = source;
    }

    static PinKeeper keep(Map<DataSource, PinKeeper> keepers, DataSource source, Pin pin) {
        return keepers.compute(source, (key, known) -> {
            PinKeeper keeper = known != null ? known : new PinKeeper(keepers, source);
            keeper.pins.add(pin);
            if (known == null) {
                Link.daemon("leasehold-pins", keeper::serve).start();
            }
            return keeper;
        });
    }

    /** For short calls only, because the other pins wait. */
    <T> T call(Borrowed.Work<T> work) throws SQLException {
        turn.lock();
        try {
            if (isRetired) {
                return Borrowed.call(source, work);
            }
            if (reserved == null) {
                reserved = new Borrowed(source, true);
                reserved.connection.setNetworkTimeout(Runnable::run, SILENCE_MS);
            }
            return work.on(reserved.connection);
        } catch (SQLException error) {
            giveBack();
            throw error;
        } finally {
            turn.unlock();
        }
    }

    private void serve() {
        do {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(TICK_MS));
            pins.removeIf(pin -> !pin.tend());
        } while (keepers.compute(source, (key, self) -> pins.isEmpty() ? null : self) != null);
        turn.lock();
        try {
            isRetired = true;
            giveBack();
        } finally {
            turn.unlock();
        }
    }

    private void giveBack() {
        if (reserved != null) {
            reserved.close();
            reserved = null;
        }
    }
}
