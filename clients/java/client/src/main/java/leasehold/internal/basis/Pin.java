package leasehold.internal.basis;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.RefusedException;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.jdbc.Borrowed;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/** The copy of a run's grant in the application's database, which freezes rows there and opens its fenced tables. */
final class Pin {
    private static final int IDS = 10000; // that one call takes
    private static final long RETRY_MS = 500; // after an error
    private static final long SAY_MS = 1000; // a shorter wait is not logged
    private static final Set<String> FINAL = Set.of("changed", "superseded", "revoked", "ended", "lost");
    private static final int SILENCE_MS = 15000; // then the connection is replaced; a call takes milliseconds
    private static final int LEAST_SILENCE_MS = 2000; // a call may wait a second for a lock

    private record Answer(String outcome, String detail) {}

    private enum State { NEW, OPEN, CLOSING, CLOSED }

    private final Attempt attempt;
    private final Guards guards;
    private final Map<Object, PinKeeper> keepers;
    private final boolean isLarge;
    private volatile PinKeeper keeper;
    private volatile long extendedTo;
    private volatile State state = State.NEW;
    private volatile boolean isAbandoned;
    private long retryAt;

    Pin(Attempt attempt, Guards guards, Map<Object, PinKeeper> keepers) {
        this.attempt = attempt;
        this.guards = guards;
        this.keepers = keepers;
        isLarge = guards.pinned().values().stream().anyMatch(some -> some.contains("*"))
                || guards.pinned().values().stream().mapToInt(List::size).sum() > IDS;
    }

    boolean isEmpty() {
        return guards.pinned().isEmpty();
    }

    boolean isOpen() {
        return state == State.OPEN;
    }

    /** Pins all rows and returns the digest of their values, which is null for an empty pin. Throws the refusal. */
    String take(long patienceMs) {
        long until = Link.now() + patienceMs;
        keeper = PinKeeper.keep(keepers, guards, this);
        extendedTo = attempt.deadline();
        String holder = attempt.grant.path("holder").asText();
        insist("intact", until, () -> call(SILENCE_MS, "open_pin", Wire.label(attempt.grant), holder, timeLeft()));
        state = State.OPEN;
        int parts = 0;
        for (var type : guards.pinned().entrySet()) {
            List<String> all = type.getValue().contains("*") ? List.of("*") : type.getValue();
            for (int at = 0; at < all.size(); at += IDS, parts++) {
                ArrayNode part = Wire.JSON.createArrayNode();
                all.subList(at, Math.min(at + IDS, all.size())).forEach(part::add);
                String json = all.get(0).equals("*") ? null : part.toString();
                attempt.activity.text = "pinning rows of " + type.getKey()
                        + (json == null ? "" : ", " + at + " of " + all.size() + " so far");
                insist("pinned", until, () -> callOnRows("pin_rows", type.getKey(), json));
            }
        }
        int count = parts;
        attempt.activity.text = "taking the digest of its pinned rows";
        String digest = insist("intact", until, () -> callOnRows("seal_pin", count)).detail;
        return isEmpty() ? null : digest;
    }

    /** Thaws the rows. Returns the outcome of close_pin, or "unknown". Does not throw. */
    String close() {
        boolean isOpen = state != State.NEW;
        state = State.CLOSING;
        try {
            String outcome = isOpen ? retryBusy(() -> callOnRows("close_pin")).outcome : "unknown";
            if (!isOpen || outcome.equals("unchanged") || outcome.equals("changed")) {
                return isAbandoned ? "unknown" : outcome;
            }
            Link.LOG.warn("the pin of {} is {}", attempt, outcome);
            return outcome;
        } catch (LeaseException error) {
            Link.LOG.warn("{}; its rows thaw when the pin expires", error.getMessage());
            return "unknown";
        } finally {
            state = State.CLOSED;
        }
    }

    /** Closes the pin although the work may go on reading, so that its verdict proves nothing. */
    void abandon() {
        isAbandoned = true;
        if (state.compareTo(State.CLOSING) < 0) {
            close();
        }
    }

    /** The keeper's periodic step. False once the pin needs no more of them. */
    boolean tend() {
        try {
            if ((state == State.OPEN || state == State.CLOSING && !isAbandoned) && Link.now() >= retryAt) {
                step();
            }
        } catch (RuntimeException error) {
            Link.LOG.warn("{}", error.getMessage());
            retryAt = Link.now() + RETRY_MS;
        }
        return state != State.CLOSED && Link.now() < attempt.deadline();
    }

    private void step() {
        long deadline = attempt.deadline();
        if (state == State.OPEN && attempt.hold() == Attempt.Hold.REVOKED) { // the other pins must not wait for it
            isAbandoned = true;
            state = State.CLOSING;
            Link.daemon("leasehold-unpin", this::close).start();
        } else if (attempt.isHeld() && deadline > extendedTo) {
            // If the connection has gone silent, there must be time to try another before the pin expires.
            long silenceMs = Math.max(LEAST_SILENCE_MS, Math.min(SILENCE_MS, attempt.terms.ttlMs() / 6));
            String outcome = call((int) silenceMs, "extend_pin", timeLeft()).outcome;
            if (!outcome.equals("busy")) {
                extendedTo = deadline;
            }
            if (!outcome.equals("intact") && !outcome.equals("busy") && state == State.OPEN) {
                attempt.disown("its pin is " + outcome);
            }
        }
    }

    private int timeLeft() {
        return (int) Math.max(1, attempt.deadline() - Link.now());
    }

    private Answer retryBusy(Supplier<Answer> call) {
        long until = Link.now() + Basis.PATIENCE_MS;
        for (boolean isLast = false; true; isLast = Link.now() >= until) {
            try {
                Answer answer = call.get();
                if (isLast || !answer.outcome.equals("busy")) {
                    return answer;
                }
            } catch (LeaseException error) { // the call may be repeated, on a new connection
                if (isLast) {
                    throw error;
                }
            }
            attempt.pause();
        }
    }

    private Answer insist(String expected, long until, Supplier<Answer> call) {
        long busyUntil = Math.max(until, Link.now() + Basis.PATIENCE_MS);
        long sayAt = Link.now() + SAY_MS;
        while (true) {
            attempt.check();
            Answer answer = call.get();
            if (answer.outcome.equals(expected)) {
                return answer;
            }
            boolean mayWait = answer.outcome.equals("held") && Link.now() < until
                    || answer.outcome.equals("busy") && Link.now() < busyUntil;
            if (!mayWait) {
                throw refusal(answer);
            }
            if (Link.now() >= sayAt) {
                sayAt = Long.MAX_VALUE;
                Link.LOG.info("{} waits for its rows, which are {}: {}", attempt, answer.outcome, answer.detail);
            }
            attempt.pause();
        }
    }

    private LeaseException refusal(Answer answer) {
        if (FINAL.contains(answer.outcome)) {
            return new LeaseLostException(attempt + " is no longer held: its pin is " + answer.outcome, null);
        }
        ObjectNode result = Wire.object().put("kind", attempt.kind()).put("lease", attempt.name());
        result.put("outcome", answer.outcome);
        if (answer.outcome.equals("not_guarded")) {
            result.put("outcome", "unknown").put("reason", "not_guarded");
        }
        return RefusedException.of(answer.detail == null ? result : result.put("detail", answer.detail));
    }

    private Answer callOnRows(String routine, Object... more) {
        return call(isLarge ? 0 : SILENCE_MS, routine, more);
    }

    /** Without a limit on silence it is a long call, which gets a connection of its own. */
    private Answer call(int silenceMs, String routine, Object... more) {
        Object[] arguments = Stream.concat(Stream.of(attempt.fence(), attempt.claimId()), Stream.of(more)).toArray();
        try {
            Borrowed.Work<List<String>> work = connection -> {
                if (guards.dialect() == Dialect.MYSQL && routine.equals("open_pin")) { // a procedure cannot see it
                    Dialect.query(connection, "SET @lease_guard_database = DATABASE()");
                }
                return Dialect.callAlone(connection, "lease_guard." + routine, arguments).get(0);
            };
            boolean isVerdict = routine.equals("close_pin") && !isAbandoned;
            List<String> row = isVerdict ? keeper.callAnew(silenceMs, work) : keeper.call(silenceMs, work);
            return new Answer(row.get(0), row.get(1));
        } catch (SQLException error) {
            throw new LeaseException(attempt + ": lease_guard." + routine + " failed: " + error.getMessage(), error);
        }
    }
}
