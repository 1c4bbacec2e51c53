package leasehold;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.sql.DataSource;

/** The copy of a run's grant in the application's database, which freezes the rows there. */
final class Pin {
    private static final int IDS = 10000; // that one call takes
    private static final long RETRY_MS = 500; // after an error
    private static final Set<String> FINAL = Set.of("changed", "superseded", "revoked", "ended", "lost");

    private record Answer(String outcome, String detail) {}

    private final Run run;
    private final DataSource source;
    private final Map<String, List<String>> ids;
    private final boolean isLarge;
    private volatile PinKeeper keeper;
    private volatile long extendedTo;
    private volatile boolean isOpen;
    private volatile boolean isClosing;
    private volatile boolean isOver;
    private volatile boolean isAbandoned;
    private long retryAt;

    /** The ids are by type. */
    Pin(Run run, DataSource source, Map<String, List<String>> ids) {
        this.run = run;
        this.source = source;
        this.ids = ids;
        isLarge = ids.values().stream().anyMatch(some -> some.contains("*"))
                || ids.values().stream().mapToInt(List::size).sum() > IDS;
    }

    /** Pins all rows and returns the digest of their values, or throws the refusal. */
    String take(long patienceMs) {
        keeper = PinKeeper.keep(run.client.pinKeepers, source, this);
        extendedTo = run.deadline;
        insist("intact", patienceMs, () -> call(false, "open_pin", Wire.label(run.grant), run.holder(), timeLeft()));
        isOpen = true;
        int parts = 0;
        for (var type : ids.entrySet()) {
            List<String> all = type.getValue().contains("*") ? List.of("*") : type.getValue();
            for (int at = 0; at < all.size(); at += IDS, parts++) {
                ArrayNode part = Wire.JSON.createArrayNode();
                all.subList(at, Math.min(at + IDS, all.size())).forEach(part::add);
                String json = all.get(0).equals("*") ? null : part.toString();
                insist("pinned", patienceMs, () -> call(isLarge, "pin_rows", type.getKey(), json));
            }
        }
        int count = parts;
        return insist("intact", patienceMs, () -> call(isLarge, "seal_pin", count)).detail;
    }

    /** Thaws the rows. Returns "unchanged", "changed", or null if the database cannot tell. Does not throw. */
    String close() {
        isClosing = true;
        try {
            if (!isOpen) {
                return null;
            }
            Answer answer = retryBusy(() -> call(isLarge, "close_pin"));
            if (Set.of("unchanged", "changed").contains(answer.outcome)) {
                return isAbandoned ? null : answer.outcome;
            }
            Link.LOG.warn("the pin of {} is {}", run, answer.outcome);
        } catch (LeaseException error) {
            Link.LOG.warn("{}; its rows thaw when the pin expires", error.getMessage());
        } finally {
            isOver = true;
        }
        return null;
    }

    /** Closes the pin although the work may go on reading, so that its verdict proves nothing. */
    void abandon() {
        isAbandoned = true;
        if (!isClosing) {
            close();
        }
    }

    /** The keeper's periodic step. False once the pin needs no more of them. */
    boolean tend() {
        try {
            if (isOpen && !isClosing && Link.now() >= retryAt) {
                step();
            }
        } catch (RuntimeException error) {
            Link.LOG.warn("{}", error.getMessage());
            retryAt = Link.now() + RETRY_MS;
        }
        return !isOver && Link.now() < run.deadline;
    }

    private void step() {
        long deadline = run.deadline;
        if (run.isRevoked) { // closing may take long, and the other pins must not wait for it
            isAbandoned = true;
            isClosing = true;
            Link.daemon("leasehold-unpin", this::close).start();
        } else if (run.isHeld() && deadline > extendedTo) {
            String outcome = call(false, "extend_pin", timeLeft()).outcome;
            if (outcome.equals("intact")) {
                extendedTo = deadline;
            } else if (!outcome.equals("busy") && !isClosing) {
                run.loseToDatabase("its pin is " + outcome);
            }
        }
    }

    private int timeLeft() {
        return (int) Math.max(1, run.deadline - Link.now());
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
            run.pause();
        }
    }

    private Answer insist(String expected, long patienceMs, Supplier<Answer> call) {
        long until = Link.now() + patienceMs;
        long busyUntil = Link.now() + Math.max(patienceMs, Basis.PATIENCE_MS);
        while (true) {
            run.check();
            Answer answer = call.get();
            if (answer.outcome.equals(expected)) {
                return answer;
            }
            boolean mayWait = answer.outcome.equals("held") && Link.now() < until
                    || answer.outcome.equals("busy") && Link.now() < busyUntil;
            if (!mayWait) {
                throw refusal(answer);
            }
            run.pause();
        }
    }

    private LeaseException refusal(Answer answer) {
        if (FINAL.contains(answer.outcome)) {
            return new LeaseLostException(run + " is no longer held: its pin is " + answer.outcome, null);
        }
        ObjectNode result = Wire.object().put("kind", run.kind()).put("lease", run.name());
        result.put("outcome", answer.outcome);
        if (answer.outcome.equals("not_guarded")) {
            result.put("outcome", "unknown").put("reason", "not_guarded");
        }
        return RefusedException.of(answer.detail == null ? result : result.put("detail", answer.detail));
    }

    private Answer call(boolean isLong, String routine, Object... more) {
        Object[] arguments = Stream.concat(Stream.of(run.fence(), run.claimId().toString()), Stream.of(more)).toArray();
        try {
            Borrowed.Work<Answer> work = connection -> answer(connection, routine, arguments);
            return isLong ? Borrowed.call(source, work) : keeper.call(work);
        } catch (SQLException error) {
            throw new LeaseException(run + ": lease_guard." + routine + " failed: " + error.getMessage(), error);
        }
    }

    private static Answer answer(Connection connection, String routine, Object[] arguments) throws SQLException {
        List<String> row = Dialect.call(connection, "lease_guard." + routine, arguments).get(0);
        return new Answer(row.get(0), row.get(1));
    }
}
