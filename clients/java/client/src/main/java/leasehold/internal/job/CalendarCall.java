package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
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
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** A call of a job that has a calendar: it settles the periods that are owed, oldest first. Not thread-safe. */
public final class CalendarCall implements Reporter {
    /**
     * What the job declares for all of its periods.
     *
     * @param catchUp how many periods the first call may settle, or null for the default
     * @param after the job that this job follows, or null
     */
    public record Terms(Calendar calendar, Duration lateAfter, Integer catchUp, String after) {}

    public interface Settler<E extends Exception> {
        JobOutcome settle(PeriodSpan period, Reporter reporter) throws E;
    }

    private static final Set<String> CLOSING_CODES = Set.of("paid_elsewhere", "abandoned");

    private final JobStore store;
    private final Terms terms;
    private final Calendar calendar;
    private final Supplier<Instant> clock;
    private final Reporter coordinator;
    /** The states of the recorded periods, by name. While the {@link SettledMark} holds, it has the recent ones. */
    private final Map<String, JobRow> recorded = new TreeMap<>();
    /** A sealed job and a following job store their terms, for a release that names no calendar. */
    private final boolean storesTerms;
    private CalendarRow jobRow;
    private LateChangeSearch search;
    private boolean holdsOnChange;
    private JsonNode lastAnswer = Wire.object();

    /** The store's run is {@code kind/job}. */
    public CalendarCall(JobStore store, Terms terms, boolean isSealed, Supplier<Instant> clock, Reporter coordinator) {
        storesTerms = isSealed || terms.after != null;
        this.store = store;
        this.terms = terms;
        this.clock = clock;
        this.coordinator = coordinator;
        calendar = terms.calendar;
    }

    /** Only a release has {@code reopenPeriods}, its step before it reads what it owes. */
    public <E extends Exception> JobOutcome execute(Settler<E> settler, LateChangeCheck.Watches watches,
            Runnable reopenPeriods) throws E {
        calendar.requireNear(clock.get());
        holdsOnChange = watches.holdsOnChange();
        search = new LateChangeSearch(new LateChangeCheck(store, terms.after, watches, this), reopenPeriods != null);
        boolean wasRemoved = readJobRow().containsKey(CalendarRow.REMOVED);
        search.serveRelease(jobRow);
        if (wasRemoved) {
            acceptReturn(reopenPeriods != null);
        }
        var mark = new SettledMark(store, reopenPeriods == null ? null : terms.after, calendar, clock.get());
        if (mark.holds()) {
            mark.recentPeriods.forEach(name -> recorded.put(name, JobRow.of(0, 0, RowState.Period.FINISHED)));
            storeTerms();
            announceNext();
            checkLateChanges();
            return JobOutcome.ALREADY_FINISHED;
        }
        if (reopenPeriods != null) {
            reopenPeriods.run();
        }
        recorded.putAll(store.query(connection -> store.table().readStates(connection, prefix())));
        refuseLeftover();
        refuseOtherNames();
        acceptCalendar();
        storeTerms();
        if (findOwed().isEmpty() && mark.write(recorded)) {
            readJobRow();
        }
        return settleOwed(settler);
    }

    private void storeTerms() {
        if (storesTerms) {
            jobRow.storeTerms(terms, holdsOnChange);
        }
    }

    private <E extends Exception> JobOutcome settleOwed(Settler<E> settler) throws E {
        List<PeriodSpan> finishedBefore = findFinished();
        if (storesTerms && listFinishedNames().isEmpty() && !findOwed().isEmpty()) {
            jobRow.noteBeginning(clock.get());
        }
        boolean hasFinishedAny = false;
        for (List<PeriodSpan> owed = findOwed(); !owed.isEmpty(); owed = findOwed()) {
            JobOutcome outcome = settleOldest(owed, settler);
            if (outcome == JobOutcome.NOT_READY) {
                checkLateChanges();
            }
            if (outcome == JobOutcome.FINISHED) {
                hasFinishedAny = true;
                search.runAfterFinish(owed.get(0), finishedBefore, findFinished());
            } else if (outcome != JobOutcome.ALREADY_FINISHED) {
                return outcome;
            }
        }
        announceNext();
        checkLateChanges();
        return hasFinishedAny ? JobOutcome.FINISHED : JobOutcome.ALREADY_FINISHED;
    }

    /** Every report carries the calendar, from which the coordinator knows what is overdue when no host calls. */
    @Override
    public JsonNode send(String period, ObjectNode data) {
        String digest = digestOf(period, data.setAll(describeCalendar()));
        lastAnswer = coordinator.send(period, data);
        if (!data.has("again") && jobRow.isReportDue(digest, clock.get())) {
            jobRow.noteReport(digest, clock.get());
        }
        return lastAnswer;
    }

    @Override
    public void noteCompared(String period) {
        search.justCompared = period;
    }

    /** Returns the job's own rows, by part. */
    private Map<String, JobRow> readJobRow() {
        Map<String, JobRow> ownRows = Objects.requireNonNullElse(store.readOrCreate(), Map.of());
        jobRow = new CalendarRow(store, ownRows.get(JobStore.PERIOD));
        return ownRows;
    }

    /** Other code may have paid while Leasehold was removed. A new first period says where the job must go on. */
    private void acceptReturn(boolean isRelease) {
        recorded.putAll(store.query(connection -> store.table().readStates(connection, prefix())));
        if (!isRelease && isSettled(calendar.first) && !findOwed().isEmpty()) {
            throw refusal(nameOldestOwed(), Messages.BACK_AFTER_REMOVAL.reason(nameOldestOwed()));
        }
        store.transactUnleased(connection -> store.table().delete(connection, store.run(), CalendarRow.REMOVED));
    }

    /** A period that an operator has closed counts as already finished. */
    private <E extends Exception> JobOutcome settleOldest(List<PeriodSpan> owed, Settler<E> settler) throws E {
        String name = owed.get(0).name();
        String gapOrOverlap = checkBounds(owed.get(0));
        lastAnswer = Wire.object();
        try {
            JobOutcome outcome = settler.settle(owed.get(0), this);
            if (outcome == JobOutcome.STOPPED && CLOSING_CODES.contains(lastAnswer.path("code").asText())) {
                store.ofPeriod(name).mark(RowState.Period.CLOSED);
                recorded.put(name, JobRow.of(0, 0, RowState.Period.CLOSED));
                return JobOutcome.ALREADY_FINISHED;
            }
            if (outcome == JobOutcome.FINISHED || outcome == JobOutcome.ALREADY_FINISHED) {
                recorded.put(name, JobRow.of(0, 0, RowState.Period.FINISHED));
            }
            if (gapOrOverlap != null && outcome == JobOutcome.FINISHED) {
                Link.LOG.warn("{}{} has finished, but {}", prefix(), name, gapOrOverlap);
                LateChangeCheck.storeChange(store.ofPeriod(name), Reason.plain(gapOrOverlap), holdsOnChange);
                tryToReport(name, Code.CHANGED, gapOrOverlap);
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
        Set<String> names = store.query(connection -> store.table().findLeftovers(connection, prefix()));
        for (String name : new TreeSet<>(names)) {
            Long number = calendar.numberOf(name);
            if (number != null && number >= 0) {
                throw refusal(name, Messages.RECORD_LEFT_OVER.reason());
            }
        }
    }

    /**
     * Throws if the period does not join its neighbors. A calendar may begin anywhere, so for its first period this
     * returns the gap or overlap to report instead. Otherwise it returns null.
     */
    private String checkBounds(PeriodSpan period) {
        var boundaries = new PeriodBoundaryCheck(store, period);
        if (recorded.containsKey(period.name()) && boundaries.hasMoved()) {
            throw refusal(period.name(), Messages.BOUNDS_MOVED.reason());
        }
        String gapOrOverlap = boundaries.findGapOrOverlap(recorded.keySet());
        if (gapOrOverlap != null && !period.name().equals(calendar.first)) {
            throw refusal(period.name(), Messages.ZONE_CHANGED.reason(gapOrOverlap, period.name()));
        }
        return gapOrOverlap;
    }

    /** Throws if the calendar would settle days again that the record has under another name. */
    private void refuseOtherNames() {
        Calendar accepted = jobRow.acceptedCalendar();
        for (String name : recorded.keySet()) {
            if (wouldSettleAgain(name, accepted)) {
                throw refusal(nameOldestOwed(), Messages.PERIOD_RESPELLED.reason(name, calendar.first));
            }
        }
    }

    /** A name such as 2026-06-01 may be a day, a week or a month. The accepted calendar, if any, tells which. */
    private boolean wouldSettleAgain(String name, Calendar accepted) {
        Calendar.Days days = Calendar.daysOf(name);
        if (days == null) {
            return false;
        }
        Long acceptedNumber = accepted == null ? null : accepted.numberOf(name);
        boolean hadOtherLength = false;
        if (acceptedNumber != null) {
            days = new Calendar.Days(days.first(), accepted.unit);
            hadOtherLength = acceptedNumber >= 0 && accepted.unit != calendar.unit;
        }
        boolean isOtherPeriod = hadOtherLength || calendar.numberOf(name) == null;
        return isOtherPeriod && !days.last().isBefore(calendar.firstDay);
    }

    /** Limits a new calendar's first call, so that a mistyped first period does not pay years. */
    private void acceptCalendar() {
        Calendar accepted = jobRow.acceptedCalendar();
        if (accepted != null && accepted.unit == calendar.unit && !accepted.firstDay.isAfter(calendar.firstDay)) {
            return;
        }
        Optional<String> unknownName =
                recorded.keySet().stream().filter(name -> Calendar.daysOf(name) == null).findFirst();
        int limit = calendar.unit.recent;
        String explanation = "";
        if (terms.catchUp != null) {
            limit = terms.catchUp;
        } else if (unknownName.isPresent()) {
            limit = 0;
            explanation = Messages.DAYS_UNKNOWN.of(unknownName.get());
        }
        int owed = findOwed().size();
        if (owed > limit) {
            Reason reason = Messages.TOO_MANY_PERIODS.reason(owed, calendar.first, "catchUp", limit, explanation);
            throw refusal(nameOldestOwed(), reason);
        }
        jobRow.accept(terms, storesTerms);
    }

    private LeaseException refusal(String period, Reason reason) {
        return refuse(period, prefix() + period, reason);
    }

    private void announceNext() {
        String next = nameNext();
        if (jobRow.isReportDue(digestOf(next, describeCalendar()), clock.get())) {
            tryToSend(next, Wire.object());
        }
    }

    private List<PeriodSpan> findFinished() {
        return calendar.due(clock.get()).filter(period -> is(period.name(), RowState.Period.FINISHED)).toList();
    }

    private List<String> listFinishedNames() {
        return recorded.keySet().stream().filter(name -> is(name, RowState.Period.FINISHED)).toList();
    }

    private void checkLateChanges() {
        search.run(findFinished(), listFinishedNames(), jobRow, clock.get());
    }

    private ObjectNode describeCalendar() {
        ObjectNode data = Wire.object().put("every", calendar.unit.toString()).put("first", calendar.first)
                .put("zone", calendar.zone.getId()).put("next", nameNext())
                .put("delay_ms", calendar.delay.toMillis()).put("late_ms", terms.lateAfter.toMillis());
        return terms.after == null ? data : data.put("after", terms.after);
    }

    /** Returns the name of the period after the last one that is settled. */
    private String nameNext() {
        long lastSettled = recorded.keySet().stream()
                .filter(this::isSettled)
                .map(calendar::numberOf)
                .filter(Objects::nonNull)
                .reduce(-1L, Math::max);
        return calendar.period(lastSettled + 1).name();
    }

    private String nameOldestOwed() {
        return findOwed().stream().map(PeriodSpan::name).findFirst().orElseGet(this::nameNext);
    }

    private String prefix() {
        return store.run() + "/";
    }

    private static String digestOf(String period, JsonNode data) {
        return Digests.hash(period + " " + data);
    }
}
