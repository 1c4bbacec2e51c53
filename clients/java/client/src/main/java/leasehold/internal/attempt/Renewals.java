package leasehold.internal.attempt;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import leasehold.Lease;
import leasehold.LeaseObserver;
import leasehold.internal.attempt.Attempt.Hold;
import leasehold.internal.attempt.Attempt.Phase;
import leasehold.internal.link.Command;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/** Renews a link's attempts and reports each loss once. Used under the link's monitor, except to close it. */
public final class Renewals {
    private record Group(String kind, long ttlMs) {}

    public final Link link;
    final LeaseObserver observer;
    /** Each with the action for its loss. */
    private final Map<Attempt, Runnable> attempts = new HashMap<>();
    /** The client, until it is closed, and the runs whose endings wait for a transaction. */
    private final Set<Object> users = new HashSet<>(Set.of(this));
    private long next = Command.NEVER;

    public Renewals(Link link, LeaseObserver observer) {
        this.link = link;
        this.observer = observer;
        link.timers.add(this::tick);
        link.heldRuns = () -> attempts.keySet().stream().filter(RunAttempt.class::isInstance).map(Attempt::name)
                .toList();
    }

    public void add(Attempt attempt, Lease lease, Runnable onLoss) {
        attempts.put(attempt, () -> {
            link.later(() -> attempt.terms.onLost().accept(lease));
            onLoss.run();
        });
        next = Math.min(next, attempt.renewAt);
        link.transport.follow(attempt.grant, () -> link.monitor.run(() -> lose(attempt, Hold.OVER)));
    }

    public void remove(Attempt attempt) {
        attempt.lose(Hold.OVER);
        attempts.remove(attempt);
    }

    /** From now on a refused renewal is no loss, because the ending itself may be the cause. */
    public void beginEnding(Attempt attempt) {
        if (!attempt.isHeld()) {
            lose(attempt, Hold.OVER);
        }
        attempt.enter(Phase.REPORTING);
    }

    public void loseAll() {
        List.copyOf(attempts.keySet()).forEach(attempt -> lose(attempt, Hold.OVER));
    }

    /** Loses the attempts and closes the link, as soon as no ending waits. */
    public void close() {
        letGo(this);
    }

    void keepOpenFor(Attempt attempt) {
        link.monitor.run(() -> users.add(attempt));
    }

    void letGo(Object user) {
        if (link.monitor.get(() -> users.remove(user) && users.isEmpty())) {
            link.monitor.run(this::loseAll);
            link.close();
        }
    }

    void lose(Attempt attempt, Hold cause) {
        attempt.lose(cause);
        Runnable onLoss = attempts.remove(attempt);
        if (onLoss != null && !attempt.hasReached(Phase.REPORTING)) {
            Link.LOG.warn("lost {}", attempt);
            observer.lost(attempt.kind());
            onLoss.run();
        }
    }

    private void tick(long now) {
        if (now < next) {
            return;
        }
        next = Command.NEVER;
        Map<Group, List<Attempt>> due = new HashMap<>();
        for (Attempt attempt : List.copyOf(attempts.keySet())) {
            long ttl = attempt.terms.ttlMs();
            if (!attempt.isHeld()) {
                lose(attempt, Hold.OVER);
            } else if (now >= attempt.renewAt - ttl / 24) { // slightly early, to share a message
                attempt.renewAt = now + ttl / 6;
                if (attempt.hasReached(Phase.REPORTING) || !attempt.isStalled(now)) {
                    due.computeIfAbsent(new Group(attempt.kind(), ttl), group -> new ArrayList<>()).add(attempt);
                }
            }
            next = Math.min(next, Math.min(attempt.renewAt, attempt.deadline()));
        }
        due.forEach((group, all) -> Wire.split(all, Wire.ITEMS, one -> Wire.item(one.grant), (part, items) -> {
            JsonNode data = Wire.object().put("holder", link.holder).put("ttl_ms", group.ttlMs).set("items", items);
            Command command = link.ask(group.kind, "renew", link.holder, data);
            command.expires = now + group.ttlMs;
            command.onResult = answered -> answered(part, answered);
        }));
    }

    private void answered(List<Attempt> part, Command command) {
        JsonNode answers = command.result.path("items");
        observer.renewed(part.get(0).kind(), Duration.ofMillis(Link.now() - command.firstSent));
        for (int i = 0; i < answers.size(); i++) {
            String outcome = Wire.outcome(answers.get(i));
            if (outcome.equals("renewed") && part.get(i).isHeld()) {
                part.get(i).extend(command.firstSent);
            } else if (!outcome.equals("busy")) {
                lose(part.get(i), Hold.REVOKED);
            }
        }
    }
}
