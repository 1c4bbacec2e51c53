package leasehold.internal.basis;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import leasehold.internal.jdbc.Borrowed;
import leasehold.internal.link.Link;

/**
 * Extends a client's pins in one database, on a thread of its own. While there are any it keeps one connection, so that
 * neither a full pool nor a slow database holds up the other's work.
 */
public final class PinKeeper {
    private static final long TICK_MS = 50;

    private final Map<Object, PinKeeper> keepers;
    private final Object key;
    private final Guards guards;
    private final Set<Pin> pins = ConcurrentHashMap.newKeySet();
    private final ReentrantLock turn = new ReentrantLock(true);
    private Borrowed reserved;
    private boolean isRetired;
    private Thread exercise;

    private PinKeeper(Map<Object, PinKeeper> keepers, Object key, Guards guards) {
        this.keepers = keepers;
        this.key = key;
        this.guards = guards;
    }

    static PinKeeper keep(Map<Object, PinKeeper> keepers, Guards guards, Pin pin) {
        return keepers.compute(List.of(guards.database().key(), guards.server()), (key, known) -> {
            PinKeeper keeper = known != null ? known : new PinKeeper(keepers, key, guards);
            keeper.pins.add(pin);
            if (known == null) {
                Link.daemon("leasehold-pins", keeper::serve).start();
            }
            return keeper;
        });
    }

    /**
     * A call without a limit on silence does not use the kept connection, because the other pins would wait. Nor does
     * one that finds it taken for long, as by the digest of a row with many related ones.
     */
    <T> T call(int silenceMs, Borrowed.Work<T> work) throws SQLException {
        if (silenceMs == 0 || !takeTurn(silenceMs / 2)) {
            try (Borrowed own = guards.database().connect(guards.server())) {
                if (silenceMs > 0) {
                    own.limitSilence(silenceMs);
                }
                return work.on(own.connection);
            }
        }
        try {
            reserved = reserved != null ? reserved : guards.database().connect(guards.server());
            reserved.limitSilence(silenceMs);
            return work.on(reserved.connection);
        } catch (SQLException error) {
            if (reserved != null && String.valueOf(error.getSQLState()).startsWith("08")) {
                exercisePool();
            }
            giveBack();
            throw error;
        } finally {
            if (isRetired) {
                giveBack();
            }
            turn.unlock();
        }
    }

    /** On a new connection if possible, because after a failover the present ones may lead to the former primary. */
    <T> T callAnew(int silenceMs, Borrowed.Work<T> work) throws SQLException {
        try (Borrowed fresh = guards.database().connectAnew(guards.address())) {
            if (fresh != null) {
                fresh.limitSilence(silenceMs);
                return work.on(fresh.connection);
            }
        }
        if (pins.size() == 1 && turn.tryLock()) { // a DataSource without a pool then opens one
            giveBack();
            turn.unlock();
        }
        return call(silenceMs, work);
    }

    private boolean takeTurn(long waitMs) {
        boolean wasInterrupted = Thread.interrupted(); // an interrupted holder must still close its pin
        try {
            return turn.tryLock(waitMs, TimeUnit.MILLISECONDS);
        } catch (InterruptedException interruption) {
            wasInterrupted = true;
            return false;
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void serve() {
        do {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(TICK_MS));
            pins.removeIf(pin -> !pin.tend());
        } while (keepers.compute(key, (same, self) -> pins.isEmpty() ? null : self) != null);
        turn.lock();
        try {
            isRetired = true;
            giveBack();
        } finally {
            turn.unlock();
        }
    }

    /** What broke this connection has probably broken the pool's, on which the work would spend its whole timeout. */
    private void exercisePool() {
        if (exercise == null || !exercise.isAlive()) {
            exercise = Link.daemon("leasehold-pool", guards.database()::exercisePool);
            exercise.start();
        }
    }

    private void giveBack() {
        if (reserved != null) {
            reserved.close();
            reserved = null;
        }
    }
}
