package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.internal.basis.Digests;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** A call of a job that has a calendar: it settles the periods that are owed, oldest first. Not thread-safe. */
public final class CalendarCall implements Reporter {
    /**
     * What the job declares for all of its periods.
     *
     * @param catchUp null for the default
     * @param after the job that it follows, or null
     */
    public record Terms(Calendar calendar, Duration lateAfter, Integer catchUp, String after) {}

    public interface Settler<E extends Exception> {
        JobOutcome settle(PeriodSpan period, Reporter reporter) throws E;
    }

    private static final Set<String> CLOSING_CODES = Set.of("paid_elsewhere", "abandoned");
    private static final Duration REMINDER = Duration.ofDays(1);

    private final JobStore history;
    private final Terms terms;
    private final Calendar calendar;
    private final Supplier<Instant> clock;
    private final Reporter coordinator;
    /** The period's row of each name in the record, with nothing but its state. */
    private final Map<String, JobRow> recorded = new TreeMap<>();
    /** Whether its row has its terms, for a release that names no calendar. */
    private final boolean storesTerms;
    private CalendarRow jobRow;
    /** The period whose completion was this call's last work, or null. */
    private String justCompared;
    private JsonNode lastAnswer = Wire.object();

    /** The history is that of {@code kind/job}. */
    public CalendarCall(JobStore history, Terms terms, boolean isSealed, Supplier<Instant> clock, Reporter coordinator) {
        storesTerms = isSealed || terms.after != null;
        this.history = history;
        this.terms = terms;
        this.clock = clock;
        this.coordinator = coordinator;
        calendar = terms.calendar;
    }

    public <E extends Exception> JobOutcome execute(Settler<E> settler, LateChangeCheck.Watches watches) throws E {
        calendar.requireNear(clock.get());
        Map<String, JobRow> own = history.readOrCreate();
        jobRow = new CalendarRow(history, own == null ? null : own.get(JobStore.PERIOD));
        history.transact(null, open -> recorded.putAll(history.table().readStates(open.connection(), prefix())));
        refuseLeftover();
        refuseOtherNames();
        accept();
        if (storesTerms && !jobRow.has("terms", InheritedCalendar.describe(terms))) {
            jobRow.change(this::putTerms);
        }
        JobOutcome outcome = JobOutcome.ALREADY_FINISHED;
        for (List<PeriodSpan> owed = findOwed(); !owed.isEmpty(); owed = findOwed()) {
            JobOutcome ofOldest = settleOldest(owed, settler);
            if (ofOldest != JobOutcome.FINISHED && ofOldest != JobOutcome.ALREADY_FINISHED) {
                if (ofOldest == JobOutcome.NOT_READY) {
                    compareAgain(watches);
                }
                return ofOldest;
            }
            outcome = ofOldest == JobOutcome.FINISHED ? ofOldest : outcome;
        }
        announceNext();
        compareAgain(watches);
        return outcome;
    }

    /** Every report carries the calendar, from which the coordinator knows what is overdue when no host calls. */
    @Override
    public JsonNode send(String period, ObjectNode data) {
        String digest = digestOf(period, data.setAll(describeCalendar()));
        lastAnswer = coordinator.send(period, data);
        if (isDue(digest)) {
            jobRow.change(row -> row.put("reported", digest).put("reported_at", clock.get().getEpochSecond()));
        }
        return lastAnswer;
    }

    @Override
    public void noteCompared(String period) {
        justCompared = period;
    }

    /** A period that an operator has closed counts as finished before. */
    private <E extends Exception> JobOutcome settleOldest(List<PeriodSpan> owed, Settler<E> settler) throws E {
        String name = owed.get(0).name();
        String misfit = checkBounds(owed.get(0));
        lastAnswer = Wire.object();
        try {
            JobOutcome outcome = settler.settle(owed.get(0), this);
            if (outcome == JobOutcome.STOPPED && CLOSING_CODES.contains(lastAnswer.path("code").asText())) {
                history.of(prefix() + name).mark(RowState.Period.CLOSED);
                recorded.put(name, JobRow.of(0, 0, RowState.Period.CLOSED));
                return JobOutcome.ALREADY_FINISHED;
            }
            if (outcome == JobOutcome.FINISHED || outcome == JobOutcome.ALREADY_FINISHED) {
                recorded.put(name, JobRow.of(0, 0, RowState.Period.FINISHED));
            }
            if (misfit != null && outcome == JobOutcome.FINISHED) {
                Link.LOG.warn("{}{} has finished, but {}", prefix(), name, misfit);
                tryToReport(name, Code.CHANGED, misfit);
            }
            return outcome;
        } finally {
            if (!isSettled(name) && owed.size() > 1) {
                Link.LOG.info("{}{} holds up {} later periods", prefix(), name, owed.size() - 1);
            }
        }
    }

    private List<PeriodSpan> findOwed() {
        return calendar.due(clock.get()).filter(period -> !isSettled(period.name())).toList();
    }

    private boolean isSettled(String name) {
        return is(name, RowState.Period.FINISHED) || is(name, RowState.Period.CLOSED);
    }

    private boolean is(String name, RowState state) {
        return recorded.containsKey(name) && recorded.get(name).is(state);
    }

    private void refuseLeftover() {
        Set<String> names = new TreeSet<>();
        history.transact(null, open -> names.addAll(history.table().findLeftovers(open.connection(), prefix())));
        for (String name : names) {
            if (Objects.requireNonNullElse(calendar.numberOf(name), -1L) >= 0) {
                throw refusal(name, Say.RECORD_LEFT_OVER.of());
            }
        }
    }

    /** Returns what to report of the first period, where a calendar may begin anywhere; or null. */
    private String checkBounds(PeriodSpan period) {
        var seams = new PeriodBoundaryCheck(history, period);
        if (recorded.containsKey(period.name()) && seams.hasMoved()) {
            throw refusal(period.name(), Say.BOUNDS_MOVED.of());
        }
        String misfit = seams.findMisfit(recorded.keySet());
        if (misfit != null && !period.name().equals(calendar.first)) {
            throw refusal(period.name(), Say.ZONE_CHANGED.of(misfit, period.name()));
        }
        return misfit;
    }

    /** The same days under another name would be paid twice. */
    private void refuseOtherNames() {
        Calendar earlier = jobRow.accepted();
        for (String name : recorded.keySet()) {
            Calendar.Days days = Calendar.read(name);
            Long inEarlier = earlier == null ? null : earlier.numberOf(name);
            boolean wasOther = inEarlier != null && inEarlier >= 0 && earlier.unit != calendar.unit;
            days = inEarlier == null ? days : new Calendar.Days(days.first(), earlier.unit);
            if (days != null && (wasOther || calendar.numberOf(name) == null)
                    && !days.last().isBefore(calendar.firstDay)) {
                throw refusal(nameOldestOwed(), Say.PERIOD_RESPELLED.of(name, calendar.first));
            }
        }
    }

    /** Bounds the first call, so that a mistyped first period does not pay years. */
    private void accept() {
        Calendar earlier = jobRow.accepted();
        if (earlier != null && earlier.unit == calendar.unit && !earlier.firstDay.isAfter(calendar.firstDay)) {
            return;
        }
        String odd = recorded.keySet().stream().filter(name -> Calendar.read(name) == null).findFirst().orElse(null);
        int limit = terms.catchUp != null ? terms.catchUp : odd != null ? 0 : calendar.unit.recent;
        int owed = findOwed().size();
        if (owed > limit) {
            throw refusal(nameOldestOwed(), Say.TOO_MANY_PERIODS.of(owed, calendar.first, "catchUp", limit,
                    odd == null || terms.catchUp != null ? "" : Say.DAYS_UNKNOWN.of(odd)));
        }
        jobRow.change(row -> putTerms(row.put("every", calendar.unit.toString()).put("first", calendar.first)));
    }

    private void putTerms(ObjectNode row) {
        if (storesTerms) {
            row.set("terms", InheritedCalendar.describe(terms));
        }
    }

    private LeaseException refusal(String period, String reason) {
        tryToReport(period, Code.BLOCKED, reason);
        return new LeaseException(prefix() + period + " did not begin: " + reason);
    }

    private void announceNext() {
        String next = nameNext();
        if (isDue(digestOf(next, describeCalendar()))) {
            tryToReport(next, null, null);
        }
    }

    private void compareAgain(LateChangeCheck.Watches watches) {
        List<PeriodSpan> finished = calendar.due(clock.get()).filter(one -> is(one.name(), RowState.Period.FINISHED)).toList();
        List<PeriodSpan> recent = finished.stream().skip(Math.max(0, finished.size() - calendar.unit.recent))
                .filter(period -> !period.name().equals(justCompared)).toList();
        new LateChangeCheck(history, terms.after, watches, this).compare(recent, jobRow, clock.get());
    }

    private boolean isDue(String digest) {
        return !digest.equals(jobRow.get("reported").asText())
                || Math.abs(clock.get().getEpochSecond() - jobRow.get("reported_at").asLong()) >= REMINDER.toSeconds();
    }

    private ObjectNode describeCalendar() {
        ObjectNode data = Wire.object().put("every", calendar.unit.toString()).put("first", calendar.first)
                .put("zone", calendar.zone.getId()).put("next", nameNext())
                .put("delay_ms", calendar.delay.toMillis()).put("late_ms", terms.lateAfter.toMillis());
        return terms.after == null ? data : data.put("after", terms.after);
    }

    /** The period after the last one that is settled. */
    private String nameNext() {
        return calendar.period(recorded.keySet().stream().filter(this::isSettled).map(calendar::numberOf)
                .filter(Objects::nonNull).reduce(-1L, Math::max) + 1).name();
    }

    private String nameOldestOwed() {
        return findOwed().stream().map(PeriodSpan::name).findFirst().orElseGet(this::nameNext);
    }

    private String prefix() {
        return history.run() + "/";
    }

    private static String digestOf(String period, JsonNode data) {
        return Digests.hash(period + " " + data);
    }
}
