package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Renews a link's leases and reports each loss once. Used under the link's monitor. */
final class Renewals<L extends Lease> {
    private record Group(String kind, long ttlMs) {}

    final Link link;
    private final Set<L> leases = new HashSet<>();
    private final Consumer<L> onLost;
    private long next = Command.NEVER;

    Renewals(Link link, Consumer<L> onLost) {
        this.link = link;
        this.onLost = onLost;
        link.timers.add(this::tick);
        link.heldRuns = () -> leases.stream().filter(Run.class::isInstance).map(Lease::name).toList();
    }

    void add(L lease) {
        leases.add(lease);
        next = Math.min(next, lease.renewAt);
        lease.client.backend.follow(lease, () -> link.monitor.run(() -> lose(lease)));
    }

    boolean remove(L lease) {
        lease.isOver = true;
        return leases.remove(lease);
    }

    /** From now on a refused renewal is no loss, because the ending itself may be the cause. */
    void beginEnding(L lease) {
        if (!lease.isHeld()) {
            lose(lease);
        }
        lease.isEnding = true;
    }

    void loseAll() {
        List.copyOf(leases).forEach(this::lose);
    }

    /** The coordinator has ended the lease. */
    void refuse(L lease) {
        lease.isRevoked |= lease.isHeld();
        lose(lease);
    }

    void lose(L lease) {
        if (remove(lease) && !lease.isEnding) {
            Link.LOG.warn("lost {}", lease);
            lease.noteLoss();
            link.later(() -> lease.terms.onLost().accept(lease));
            onLost.accept(lease);
        }
    }

    private void tick(long now) {
        if (now < next) {
            return;
        }
        next = Command.NEVER;
        Map<Group, List<L>> due = new HashMap<>();
        for (L lease : List.copyOf(leases)) {
            long ttl = lease.terms.ttlMs();
            if (!lease.isHeld()) {
                lose(lease);
            } else if (now >= lease.renewAt - ttl / 24) { // slightly early, to share a message
                lease.renewAt = now + ttl / 6;
                if (lease.isEnding || now - lease.progressed < lease.terms.timeoutMs()) {
                    due.computeIfAbsent(new Group(lease.kind(), ttl), group -> new ArrayList<>()).add(lease);
                }
            }
            next = Math.min(next, Math.min(lease.renewAt, lease.deadline));
        }
        due.forEach((group, all) -> Wire.split(all, Wire.ITEMS, lease -> Wire.item(lease.grant), (part, items) -> {
            JsonNode data = Wire.object().put("holder", link.holder).put("ttl_ms", group.ttlMs).set("items", items);
            Command command = link.ask(group.kind, "renew", link.holder, data);
            command.expires = now + group.ttlMs;
            command.onResult = answered -> answered(part, answered);
        }));
    }

    private void answered(List<L> part, Command command) {
        JsonNode answers = command.result.path("items");
        part.get(0).client.observer.renewed(part.get(0).kind(), Duration.ofMillis(Link.now() - command.firstSent));
        for (int i = 0; i < answers.size(); i++) {
            String outcome = Wire.outcome(answers.get(i));
            if (outcome.equals("renewed") && part.get(i).isHeld()) {
                part.get(i).extend(command.firstSent);
            } else if (!outcome.equals("busy")) {
                refuse(part.get(i));
            }
        }
    }
}
