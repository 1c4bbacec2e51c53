package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.text.Normalizer;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import leasehold.LeaseRow.Basis;
import leasehold.internal.link.Command;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * The coordinator's rules, in memory. Every kind exists and has any step, every resource is guarded, and a failed item
 * is retried without a backoff. Not thread-safe.
 */
final class Decisions {
    private static final int ATTEMPTS = 5;

    /** A worker's newest claim. */
    private static final class Demand {
        String kind;
        JsonNode claim;
        long granted;
        long openUntil;
    }

    final Map<String, LeaseRow> rows = new LinkedHashMap<>();
    /** The type of resource that the items of a kind cover. */
    final Map<String, String> covers = new HashMap<>(Map.of("cleanup", "file"));
    /** For each period, the code and reason of its job's last report, if that had any. */
    final Map<String, String> reports = new HashMap<>();
    long lastFence;
    private final Map<String, Demand> demands = new HashMap<>();
    private final Consumer<ObjectNode> grants;

    Decisions(Consumer<ObjectNode> grants) {
        this.grants = grants;
    }

    ObjectNode decide(String kind, String verb, String subject, JsonNode data, Command command) {
        if (!data.has("items") || findFault(verb, "", data) != null) {
            return decideOne(kind, verb, subject, data, command);
        }
        ObjectNode result = answer(kind, subject, "answered");
        ArrayNode items = result.putArray("items");
        for (JsonNode item : data.get("items")) {
            ObjectNode whole = Wire.object().setAll((ObjectNode) data);
            items.add(decideOne(kind, verb, item.get("lease").asText(), whole.setAll((ObjectNode) item), command));
        }
        return result;
    }

    /** The refusal of a command that passes the client's own checks and not the coordinator's, or null. */
    static ObjectNode findFault(String verb, String name, JsonNode data) {
        long delayMs = data.path("delay_ms").asLong();
        boolean isOfCalendar = verb.equals("report"); // which checks its own limit
        if (!isOfCalendar && (delayMs < 0 || delayMs > Duration.ofDays(30).toMillis())) {
            return Wire.object().put("reason", "out_of_range").put("field", "delay_ms")
                    .put("detail", "the delay must be between 0 and 30 days");
        }
        if (List.of("start", "request").contains(verb) && !Normalizer.isNormalized(name, Normalizer.Form.NFC)) {
            return Wire.object().put("reason", "not_allowed_characters").put("field", "subject")
                    .put("detail", "the name must be in Unicode normalization form NFC");
        }
        return null;
    }

    /** Expires leases, and hands ready items to the workers that wait. */
    void advanceTime() {
        for (LeaseRow row : rows.values()) {
            if (row.is("held") && Link.now() >= row.until) {
                lapse(row);
            }
            if (row.is("ready") && Link.now() >= row.readyAt && !isPutOff(row)) {
                offer(row);
            }
        }
    }

    LeaseRow obtain(String kind, String name, boolean isItem) {
        return rows.computeIfAbsent(kind + "/" + name, key -> new LeaseRow(kind, name, isItem));
    }

    /** Whether a run has the resource that the item covers. */
    boolean isPutOff(LeaseRow item) {
        ObjectNode data = Wire.object();
        resourcesOf(item).forEach(data.putArray("resources")::add);
        return covers.containsKey(item.kind) && conflict(item, data) != null;
    }

    private List<String> resourcesOf(LeaseRow item) {
        return covers.containsKey(item.kind) ? List.of(covers.get(item.kind) + "/" + item.name) : List.of();
    }

    void lapse(LeaseRow row) {
        row.hasLapsed = true;
        retry(row);
    }

    ObjectNode grant(LeaseRow row, String holder, long ttlMs) {
        row.state = "held";
        row.holder = holder;
        row.fence = ++lastFence;
        row.claimId = UUID.randomUUID();
        row.attempt++;
        row.resources.addAll(row.isItem ? resourcesOf(row) : List.of());
        row.hasLapsed = false;
        row.grantedAt = Link.now();
        row.until = row.grantedAt + ttlMs;
        ObjectNode grant = row.describe().put("token", "test").put("attempt", row.attempt);
        grant.put("generation", row.generation).put("traceparent", row.traceparent);
        if (row.remembered != null) {
            ObjectNode payload = row.payload.deepCopy();
            return grant.set("payload", payload.set("transfer", row.remembered));
        }
        return row.payload == null ? grant : grant.set("payload", row.payload);
    }

    private static ObjectNode answer(String kind, String subject, String outcome) {
        return Wire.object().put("kind", kind).put("lease", subject).put("outcome", outcome);
    }

    private ObjectNode decideOne(String kind, String verb, String subject, JsonNode data, Command command) {
        String label = kind + "/" + subject;
        ObjectNode fault = findFault(verb, subject, data);
        if (fault != null) {
            return answer(kind, subject, "malformed").setAll(fault);
        }
        return switch (verb) {
            case "start" -> start(obtain(kind, subject, false), data, command);
            case "request" -> request(obtain(kind, subject, true), data, command.traceparent);
            case "claim" -> claim(kind, subject, data);
            case "report" -> report(kind, subject, data);
            case "leave" -> answer(kind, subject, "unknown");
            case "cancel", "cover", "begin", "renew", "advance", "finish", "fail", "release" ->
                rows.containsKey(label) ? change(rows.get(label), verb, data) : answer(kind, subject, "unknown");
            default -> answer(kind, subject, "malformed").put("detail", "the test kit has no command " + verb);
        };
    }

    private ObjectNode report(String kind, String subject, JsonNode data) {
        String label = kind + "/" + subject;
        LeaseRow row = rows.get(label);
        String code = data.path("code").textValue();
        boolean mayWait = row == null || row.is("free");
        if (row != null && data.has("again")) {
            String change = data.path("reason").asText();
            if (row.dismissedChanges.contains(change)) {
                return row.answer("reported").put("dismissed_by", "test");
            }
            if (reports.getOrDefault(label, "").contains(change)) {
                return row.answer("reported");
            }
        }
        if (code == null && data.has("reason")) {
            takeBack(label, data.get("reason").asText());
        } else if (code == null) {
            reports.remove(label);
        } else if (!List.of("unprepared", "lost", "new").contains(code) // the test gets the exception itself
                && (mayWait || !List.of("waiting", "foreign").contains(code))) {
            String reason = data.path("reason").asText();
            String earlier = reports.getOrDefault(label, "");
            boolean adds = List.of("changed", "unprotected").contains(code) && earlier.startsWith(code + ": ")
                    && !earlier.contains(reason);
            reports.put(label, (adds ? earlier + "\n" : code + ": ") + reason);
        }
        if (row == null) {
            return answer(kind, subject, "reported");
        }
        ObjectNode answer = row.code == null ? row.answer("reported") : row.answer("reported").put("code", row.code);
        return row.dismissedBy == null ? answer : answer.put("doubts_dismissed_by", row.dismissedBy);
    }

    /** Removes the lines of a period's report that end with the same finding as the reason. */
    private void takeBack(String label, String reason) {
        String finding = reason.substring(reason.lastIndexOf(' ') + 1);
        reports.computeIfPresent(label, (same, report) -> {
            String[] codeAndText = report.split(": ", 2);
            String others = codeAndText[1].lines().filter(line -> !line.endsWith(finding))
                    .collect(Collectors.joining("\n"));
            return others.isEmpty() ? null : codeAndText[0] + ": " + others;
        });
    }

    private ObjectNode start(LeaseRow row, JsonNode data, Command command) {
        boolean isAbandoned = data.has("recurring") && row.is("free") && row.attempt > 0;
        if (row.isFinal() && !data.has("again")) {
            return row.answer("final");
        }
        if (row.is("held")) {
            return row.answer("held").set("held_by", row.describe());
        }
        if ((row.isFinal() || row.hasLapsed) && Link.now() < row.grantedAt + data.path("min_hold_ms").asLong()) {
            return row.answer("held").put("reason", "min_hold").set("held_by", row.describe());
        }
        ObjectNode refusal = conflict(row, data);
        if (refusal != null) {
            return refusal;
        }
        if (row.isFinal() || isAbandoned) {
            row.beginGeneration(lastFence + 1);
        }
        row.resources.clear();
        data.path("resources").forEach(resource -> row.resources.add(resource.asText()));
        row.payload = data.has("payload") ? data.get("payload") : row.payload;
        row.earlier = data.has("afresh") ? Basis.NONE : row.current;
        row.current = new Basis(row.earlier.exists() || data.has("resources"), row.earlier.hasChanged(),
                row.earlier.hasCommits(), row.earlier.digest());
        ObjectNode grant = grant(row, data.get("holder").asText(), data.get("ttl_ms").asLong());
        grant.putObject("command").put("id", command.id);
        Wire.flag(grant, "reopened", row.isReopened);
        if (row.acceptedBy != null) {
            grant.put("accepted_by", row.acceptedBy);
        }
        row.acceptedBy = null;
        row.dismissedBy = null;
        reports.remove(row.kind + "/" + row.name);
        row.code = null;
        if (row.earlier.digest() != null) {
            grant.put("earlier_digest", row.earlier.digest());
        }
        grants.accept(row.earlier.exists() ? row.withBasis(grant) : grant);
        return row.answer("granted");
    }

    private ObjectNode conflict(LeaseRow row, JsonNode data) {
        for (LeaseRow other : rows.values()) {
            String shared = other != row && other.is("held") ? other.shared(data.path("resources")) : null;
            if (shared != null) {
                return row.answer("held").set("held_by", other.describe().put("resource", shared));
            }
        }
        return null;
    }

    ObjectNode request(LeaseRow row, JsonNode data, String traceparent) {
        if (row.is("held") || row.isFinal() && !data.has("again")) {
            return row.answer(row.is("held") ? "held" : "final");
        }
        if (row.isFinal()) {
            row.beginGeneration(++lastFence);
        } else if (row.readyAt > 0) { // it is already waiting
            return row.answer("requested");
        }
        row.payload = data.get("payload");
        row.traceparent = traceparent;
        row.readyAt = Math.max(1, Link.now() + data.path("delay_ms").asLong());
        return row.answer("requested");
    }

    private ObjectNode claim(String kind, String worker, JsonNode data) {
        Demand demand = demands.computeIfAbsent(worker, key -> new Demand());
        demand.kind = kind;
        demand.claim = data;
        demand.openUntil = Link.now() + data.get("wait_ms").asLong();
        return answer(kind, worker, data.get("wait_ms").asLong() > 0 ? "waiting" : "empty");
    }

    private void offer(LeaseRow row) {
        for (String worker : demands.keySet()) {
            Demand demand = demands.get(worker);
            if (demand.kind.equals(row.kind) && Link.now() < demand.openUntil
                    && demand.granted < demand.claim.get("credit_total").asLong()) {
                demand.granted++;
                ObjectNode grant = grant(row, worker, demand.claim.get("ttl_ms").asLong());
                grants.accept(grant.set("refresh", demand.claim.get("refresh")));
                return;
            }
        }
    }

    private ObjectNode change(LeaseRow row, String verb, JsonNode data) {
        boolean isLatest = data.path("fence").asLong() == row.fence;
        if (verb.equals("cancel")) {
            ObjectNode refusal = row.isFinal() ? row.answer("final") : null;
            row.state = row.isFinal() ? row.state : "cancelled";
            return refusal != null ? refusal : row.answer("cancelled");
        }
        if (row.isFinal() && !row.is("cancelled")) {
            return row.answer("final");
        }
        if (!isLatest || row.is("cancelled") || !row.is("held") && !row.hasLapsed) {
            return row.answer("stale");
        }
        return row.hasLapsed && !verb.equals("finish") ? row.answer("lapsed") : changeHeld(row, verb, data);
    }

    private ObjectNode changeHeld(LeaseRow row, String verb, JsonNode data) {
        row.current = data.has("rolled_back") ? row.earlier : row.current;
        switch (verb) {
            case "cover":
                ObjectNode refusal = conflict(row, data);
                if (refusal == null) {
                    data.path("resources").forEach(resource -> row.resources.add(resource.asText()));
                }
                return refusal != null ? refusal : row.answer("covered");
            case "begin":
                return row.answer("granted");
            case "renew":
                return renew(row, data);
            case "advance":
                row.step = data.get("step").asText();
                return row.answer("advanced");
            case "finish":
                row.state = "finished";
                row.result = data.get("result");
                row.current = data.path("basis").asText().equals("changed") ? row.current.changed() : row.current;
                return row.current.exists() ? row.withBasis(row.answer("finished")) : row.answer("finished");
            case "fail":
                retry(row);
                row.code = data.path("code").textValue();
                row.readyAt = Math.max(1, Link.now() + data.path("delay_ms").asLong());
                row.state = data.path("retry").asBoolean() ? row.state : row.isItem ? "dead" : "failed";
                return row.answer("failed");
            default:
                row.attempt--;
                row.reopen();
                row.readyAt = Math.max(1, Link.now() + data.path("delay_ms").asLong());
                return row.answer("released");
        }
    }

    private static ObjectNode renew(LeaseRow row, JsonNode data) {
        row.until = Math.max(row.until, Link.now() + data.get("ttl_ms").asLong());
        Basis was = row.current;
        String digest = data.path("digest").asText(was.digest());
        boolean differs = was.digest() != null && !was.digest().equals(digest);
        row.current = new Basis(was.exists() || digest != null, was.hasChanged() || differs,
                was.hasCommits() || data.has("committing"), digest);
        return data.has("digest") || data.has("committing") ? row.withBasis(row.answer("renewed"))
                : row.answer("renewed");
    }

    private static void retry(LeaseRow row) {
        row.reopen();
        row.state = row.isItem && row.attempt >= ATTEMPTS ? "dead" : row.state;
    }
}
