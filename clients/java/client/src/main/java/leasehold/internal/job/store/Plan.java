package leasehold.internal.job.store;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import leasehold.PeriodResult;
import leasehold.internal.basis.Query;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.seal.SealColumns;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.spec.ReleaseHooks;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Says how a period is being settled, and what came of it. It is stored as JSON in the period's row, where the other
 * clients and leasectl read it too; clients/records.md describes that form.
 *
 * <p>Only this class knows the JSON's keys. A plan is immutable, and a changed copy keeps the members that this client
 * does not know.
 */
public final class Plan {
    /** How a sealed period has read the tables that its job writes, in which earlier periods may have left amounts. */
    public enum OutputUse { WATCHED, READ, UNKNOWN, NONE }

    public static final Plan EMPTY = new Plan(Wire.object());

    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ssxxx");

    private final ObjectNode json;

    private Plan(ObjectNode json) {
        this.json = json;
    }

    /** The plan is empty if the row is null, or if a client without plans has since started the period over. */
    public static Plan of(JobRow period) {
        if (period == null || period.fences() == null) {
            return EMPTY;
        }
        ObjectNode stored = StoredJson.positionOf(period);
        boolean isCurrent = stored.path("since").asText().equals(firstOf(period.fences()));
        return isCurrent ? new Plan(stored) : EMPTY;
    }

    public String toJson() {
        return json.toString();
    }

    public boolean isEmpty() {
        return json.isEmpty();
    }

    // The following fields record what the job has declared.

    /** Records the declaration, and drops any earlier seal. The fences are those of the period's row. */
    public Plan withSpec(JobSpec spec, String fences) {
        ObjectNode next = json.deepCopy();
        next.remove(List.of("output", "after", "sealing", "seal", "seal_checked", "unsendable", "older_version"));
        next.remove(List.of("statement", "accounts"));
        next.put("since", Long.parseLong(firstOf(fences)));
        next.put("version", spec.version());
        if (spec.output().isDeclared()) {
            spec.output().entries().forEach(next.putArray("output")::add);
        }
        if (spec.hasEarlierJob()) {
            next.put("after", spec.earlierJob());
        }
        Wire.flag(next, "release", spec.isRelease());
        if (spec.hasSeal()) {
            next.set("sealing", toJson(spec.result().sealColumns()));
        }
        if (spec.hasCalendar()) {
            PeriodSpan period = spec.period();
            next.put("start", TIME.format(period.start()));
            next.put("end", TIME.format(period.end()));
            next.put("zone", period.start().getZone().getId());
        }
        return new Plan(next);
    }

    /** Returns the fence of the first attempt that wrote the present output. Each start-over changes it. */
    public long firstFence() {
        return json.path("since").asLong();
    }

    /** Returns the version of the job's formula, or 0 if it has none. */
    public int version() {
        return json.path("version").asInt();
    }

    /** Tells whether a release has begun the period, and not earlier code of the same name. */
    public boolean isRelease() {
        return json.path("release").asBoolean();
    }

    /** Returns the declared output, for the period with that name. */
    public Output output(String period) {
        return new Output(StoredJson.textsIn(json.path("output")), List.of(), span(period));
    }

    /** Returns the recorded bounds, which are null if the job had no calendar. */
    public PeriodSpan span(String period) {
        return new PeriodSpan(period, time("start"), time("end"));
    }

    /** Returns the seal's column for the payee, or null without a seal. */
    public String payeeColumn() {
        return json.path("sealing").path("payee").textValue();
    }

    /** Tells whether the seal has a column for the currency. */
    public boolean hasCurrency() {
        return json.path("sealing").has("currency");
    }

    /** Returns the rows that the seal covers, in the connection's open transaction. */
    public SealedRows sealedRows(Connection connection, JobStore period) throws SQLException {
        Query statement = null;
        if (hasStatement()) {
            statement = period.hooks().bookTables().statements().payable(connection, period.run());
        }
        return new SealedRows(connection, period.run(), sealColumns(), output(period.periodName()), statement);
    }

    // The following fields record what has happened during the work.

    /** Returns the name of each step, with its number of parts. */
    public Map<String, Integer> steps() {
        Map<String, Integer> steps = new LinkedHashMap<>();
        json.path("steps").forEach(step -> steps.put(step.path(0).asText(), step.path(1).asInt()));
        return steps;
    }

    /** Tells whether {@link #steps} is the whole list. The key's name has nothing to do with the seal of amounts. */
    public boolean hasAllSteps() {
        return json.path("sealed").asBoolean();
    }

    public Plan withAllSteps(Map<String, Integer> steps) {
        ObjectNode next = json.deepCopy().put("sealed", true);
        ArrayNode list = next.putArray("steps");
        steps.forEach((name, count) -> list.addArray().add(name).add(count));
        return new Plan(next);
    }

    /** Returns the digest of each code that has written the present output. Release 0.9.0 recorded none. */
    public List<String> builds() {
        return StoredJson.textsIn(json.path("builds"));
    }

    public Plan withBuilds(List<String> builds) {
        return builds.isEmpty() ? this : with("builds", builds);
    }

    /** Tells whether the period must start over only because its basis has changed, which an operator may accept. */
    public boolean isOutdated() {
        return json.has("outdated");
    }

    public Plan asOutdated() {
        return with("outdated", true);
    }

    /** Returns the changes that operators have accepted halfway. */
    public List<PeriodResult.Accepted> acceptedChanges() {
        List<PeriodResult.Accepted> changes = new ArrayList<>();
        for (JsonNode change : json.path("accepted")) {
            changes.add(new PeriodResult.Accepted(change.path("actor").asText(), change.path("change").asText()));
        }
        return changes;
    }

    /** Adds an accepted change. From then on, the committed chunks count as chunks of this version. */
    public Plan withAcceptedChange(PeriodResult.Accepted accepted, int version, String fences) {
        ObjectNode next = json.deepCopy();
        next.remove("outdated");
        next.put("version", version);
        next.put("since", Long.parseLong(firstOf(fences)));
        next.withArray("accepted").addObject().put("actor", accepted.actor()).put("change", accepted.change());
        return new Plan(next);
    }

    /** Tells whether the period has started over without seeing which tables its chunks had written. */
    public boolean startedOverBlind() {
        return json.path("blind").asBoolean();
    }

    public Plan asStartedOverBlind() {
        return with("blind", true);
    }

    /** Returns how many rows each entry of the output had once a discard function had booked reversals there. */
    public Map<String, Long> reversedRows() {
        return StoredJson.countsIn(json.path("reversed"));
    }

    public Plan withReversedRows(Map<String, Long> counts) {
        return counts.isEmpty() ? this : with("reversed", counts);
    }

    /** Returns how the earlier job's rows differed from the counts with which that job finished. */
    public List<Reason> inputDoubts() {
        return reasons("input");
    }

    /** A doubt of null leaves a recorded one as it is. */
    public Plan withInputDoubt(Reason doubt) {
        return doubt == null ? this : with("input", List.of(doubt.toString()));
    }

    // The following fields are written when the period is completed.

    /** Returns how many rows each entry of the output had. */
    public Map<String, Long> rowCounts() {
        return StoredJson.countsIn(json.path("rows"));
    }

    public Plan withRowCounts(Map<String, Long> counts) {
        return with("rows", counts);
    }

    /** Returns the sums that the period publishes, by name. */
    public Map<String, BigDecimal> totals() {
        return StoredJson.membersOf(json.path("totals"), total -> new BigDecimal(total.asText()));
    }

    public Plan withTotals(Map<String, BigDecimal> totals) {
        ObjectNode texts = Wire.object();
        totals.forEach((name, total) -> texts.put(name, total.toPlainString()));
        return with("totals", texts);
    }

    /** Returns the digests that a calendar job compares after the finish, to find late changes. */
    public Map<String, String> watchedDigests() {
        return StoredJson.membersOf(json.path("watched"), JsonNode::asText);
    }

    /** Returns the columns that each of those digests covers, under the same key. Release 0.9.0 recorded none. */
    public Map<String, List<String>> watchedColumns() {
        return StoredJson.membersOf(json.path("columns"), StoredJson::textsIn);
    }

    public Plan withWatched(Map<String, String> digests, Map<String, List<String>> columns) {
        Plan watched = with("watched", digests);
        return columns.equals(watchedColumns()) ? watched : watched.with("columns", columns);
    }

    /** Tells whether a job that watches current rows has committed chunks without comparing them. */
    public boolean hasUncomparedCommits() {
        return StoredJson.textsIn(json.path("lacks")).contains(Messages.UNCOMPARED_COMMITS.code());
    }

    /** Records the codes of the findings that {@code leasectl doctor} reports for the job. */
    public Plan withDoctorCodes(List<String> codes) {
        return codes.isEmpty() ? this : with("lacks", codes);
    }

    /** Returns why the amounts may be wrong. A release waits until an operator has dismissed these doubts. */
    public List<Reason> doubts() {
        return reasons("doubts");
    }

    /** Records the doubts, shortened to fit a report and without repeats. */
    public Plan withDoubts(List<Reason> doubts) {
        List<String> texts =
                doubts.stream().map(doubt -> Wire.reason(doubt.toString(), Wire.REASON_CHARACTERS)).distinct().toList();
        return texts.isEmpty() ? this : with("doubts", texts);
    }

    /** Returns the digest of the payees and amounts, or null if the period has none. */
    public String seal() {
        return json.path("seal").textValue();
    }

    /** Tells whether the seal was checked against its rows when it was made. Release 0.6.0 did not do that. */
    public boolean isSealChecked() {
        return json.path("seal_checked").asBoolean();
    }

    /** Returns why the sealed list cannot be sent, or null. */
    public String sealFault() {
        return json.path("unsendable").textValue();
    }

    /** Records a seal that has been checked. The fault is null if the check has found none. */
    public Plan withCheckedSeal(String seal, String fault) {
        Plan sealed = with("seal", seal).with("seal_checked", true);
        return fault == null ? sealed : sealed.with("unsendable", fault);
    }

    /** Tells whether the sealed amounts are those of leasehold_statement, and not of the output alone. */
    public boolean hasStatement() {
        return json.path("statement").asBoolean();
    }

    public Plan withStatement() {
        return with("statement", true);
    }

    /** Returns the query for the payees' accounts, or null if the seal declares none. */
    public String accountQuery() {
        return json.path("accounts").textValue();
    }

    public Plan withAccountQuery(String query) {
        return with("accounts", query);
    }

    /** Returns the report that a redo has discarded what a Sender wrote into the output, or null. */
    public Reason lostMarks() {
        return json.has("marks_lost") ? Reason.parse(json.get("marks_lost").asText()) : null;
    }

    public Plan withLostMarks(Reason report) {
        return report == null ? this : with("marks_lost", report.toString());
    }

    /** Returns null if the period is unfinished, or if an earlier client has finished it. */
    public OutputUse outputUse() {
        String stored = json.path("output_use").textValue();
        return stored == null ? null : OutputUse.valueOf(stored.toUpperCase(Locale.ROOT));
    }

    public Plan withOutputUse(OutputUse use) {
        return with("output_use", use.name().toLowerCase(Locale.ROOT));
    }

    /** Returns the warning of release 0.9.0 that a higher version has settled the period before, or null. */
    public Reason olderVersion() {
        return json.has("older_version") ? Reason.parse(json.get("older_version").asText()) : null;
    }

    /** Returns what the calls after the finish have found. */
    public LateNote late() {
        return new LateNote(json.path("late"));
    }

    public Plan withLate(LateNote late) {
        return with("late", late.toJson());
    }

    /** Records what a release has enqueued. The sums of its transfers become the period's totals. */
    public Plan withTransfers(ReleaseHooks.Summary summary) {
        ObjectNode transfers = Wire.object().put("kind", summary.kind()).put("prefix", summary.prefix());
        if (summary.lastKey() != null) {
            transfers.put("last", summary.lastKey());
        }
        transfers.put("count", summary.count());
        return with("transfers", transfers).withTotals(summary.totals());
    }

    /** Returns the result that the finish publishes. Any attempt that finishes a complete period sends the same. */
    public ObjectNode toPublishedResult() {
        ObjectNode result = Wire.object().put("version", version());
        JsonNode rows = json.path("rows");
        rows.fieldNames()
                .forEachRemaining(entry -> result.withObject("/rows").set(entry.replace("\"", ""), rows.get(entry)));
        for (String key : List.of("totals", "seal", "doubts", "accepted", "transfers")) {
            JsonNode value = json.path(key);
            if (value.isTextual() || !value.isEmpty()) {
                result.set(key, value);
            }
        }
        return result;
    }

    /** Returns the result that the application approves. */
    public PeriodResult toResult(String period) {
        List<String> doubts = StoredJson.textsIn(json.path("doubts"));
        if (sealFault() != null) {
            doubts.add(Messages.CANNOT_RELEASE.of(sealFault()));
        }
        Map<String, Long> rows = new HashMap<>(StoredJson.countsIn(toPublishedResult().path("rows")));
        return new PeriodResult(period, seal(), version(), rows, totals(), doubts, acceptedChanges());
    }

    private SealColumns sealColumns() {
        JsonNode stored = json.path("sealing");
        return new SealColumns(
                stored.path("table").asText(),
                stored.path("payee").asText(),
                stored.path("amount").asText(),
                StoredJson.textsIn(stored.path("also")),
                hasCurrency() ? stored.get("currency").asText() : null);
    }

    private static ObjectNode toJson(SealColumns columns) {
        ObjectNode stored = Wire.object()
                .put("table", columns.table())
                .put("payee", columns.payee())
                .put("amount", columns.amount());
        columns.also().forEach(stored.putArray("also")::add);
        return columns.currency() == null ? stored : stored.put("currency", columns.currency());
    }

    private Plan with(String key, Object value) {
        return new Plan(json.deepCopy().set(key, Wire.JSON.valueToTree(value)));
    }

    private List<Reason> reasons(String key) {
        return StoredJson.textsIn(json.path(key)).stream().map(Reason::parse).toList();
    }

    private ZonedDateTime time(String key) {
        if (!json.has(key)) {
            return null;
        }
        ZoneId zone = ZoneId.of(json.get("zone").asText());
        return OffsetDateTime.parse(json.get(key).asText()).atZoneSameInstant(zone);
    }

    private static String firstOf(String fences) {
        return fences.split(",")[0];
    }
}
