import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;

/**
 * By lease: what became of it, row by row. I1, I2: its own grants rise, and follow an end. I3: who changed it had the last grant. I8, I10.
 * At the end, what the tables and lease.state say of it now. Work under no grant covers by a fence that an operator's word changes: only here is it known which
 * one came before, so that is passed on to the book of fences.
 */
final class LeaseBook extends Book {
    private static final int ROW = 0, SAID = 1, UNSEEN = 2, RECORD = 3, TABLE = 4, BUNDLED = 5, DEFERRED = 6;

    /** A lease as it stands in the table. */
    record Now(String state, String holder, String claimId, long fence, long since, long until, String step) {}

    private final FenceBook fences;
    private long unseenUpto = -1; // renewals of we do not know which leases, up to this number

    private String kind, subject;
    private Row last; // the last one that changed its state
    private String step; // as the last row of any sort told it
    private Row grant; // the last grant
    private boolean isLive; // granted, and not ended since
    private long finalAt, finalNumber, generation;
    private String finalEvent;
    private boolean isUnfenced; // in progress under no grant
    private long itsFence; // the one that covers for it then
    private long given; // the expiry that an operator, or the old table, gave it
    private long until;
    private boolean isUnseen;
    private long highest; // fence
    private long latest; // time of a row
    private long highestAt;
    private boolean isInTable;
    private long due, kept, keptLost; // numbers in lease.state
    private boolean isRestatedLater;
    private long deferred; // the number of a request whose rerun has not begun

    LeaseBook(Cut cut, Report report, Path folder, long budget, FenceBook fences) {
        super("leases", cut, report, folder, budget);
        this.fences = fences;
    }

    private Fact.Out of(String kind, String subject, long number, int type) {
        return out.start().key(kind).key(subject).number(number).type(type);
    }

    void row(Row row) throws IOException {
        row.put(of(row.kind, row.subject, row.number, ROW));
        add();
    }

    /** A command that changed it named this grant. until: of an item of many, which has no row of its own. */
    void said(String kind, String subject, long number, String event, Message.Grant grant, long until) throws IOException {
        of(kind, subject, number, SAID).text(event).text(grant.holder()).number(grant.fence()).text(grant.claimId()).number(until);
        add();
    }

    /** The item was granted or finished as part of the row's bundle. */
    void bundled(String item, Row row) throws IOException {
        of(row.kind, item, row.number, BUNDLED).number(row.at).flag(row.isGrant).number(row.generation);
        add();
    }

    private void bundled(Fact.In in, long number) {
        Row row = new Row();
        row.number = number;
        row.at = in.number();
        row.isGrant = in.flag();
        row.generation = in.number();
        row.event = row.isGrant ? "granted in a bundle" : "finished";
        report.judged(Report.Invariant.I2);
        if (finalNumber != Fact.NONE) {
            afterTheEnd(row);
        } else if (last != null) {
            report.broken(Report.Invariant.I2, number, "%s is in a bundle at number %d, although it has its own lease since number %d", name(), number, last.number);
        }
        last = null;
        generation = row.generation;
        if (!row.isGrant) {
            finalNumber = number;
            finalAt = row.at;
            finalEvent = row.event;
        }
    }

    void deferred(Row row) throws IOException {
        of(row.kind, row.subject, row.number, DEFERRED);
        add();
    }

    void renewedUnseen(String kind, String subject, long number) throws IOException {
        of(kind, subject, number, UNSEEN);
        add();
    }

    void renewedUnseen(long number) {
        unseenUpto = Math.max(unseenUpto, number);
    }

    void record(String kind, String subject, long number) throws IOException {
        of(kind, subject, number, RECORD);
        add();
    }

    void table(String kind, String subject, Now now) throws IOException {
        of(kind, subject, Fact.LAST, TABLE).text(now.state).text(now.holder).text(now.claimId).number(now.fence).number(now.since).number(now.until).text(now.step);
        add();
    }

    @Override
    void take(Fact.In in) throws IOException {
        String itsKind = in.key(), itsSubject = in.key();
        if (!itsKind.equals(kind) || !itsSubject.equals(subject)) {
            end();
            kind = itsKind;
            subject = itsSubject;
            last = grant = null;
            step = null;
            isLive = isUnfenced = isUnseen = isInTable = isRestatedLater = false;
            finalAt = finalNumber = given = until = highestAt = latest = deferred = Fact.NONE;
            highest = 0;
            due = kept = keptLost = 0;
        }
        long number = in.number();
        switch (in.type()) {
            case ROW -> row(in);
            case SAID -> said(in, number);
            case BUNDLED -> bundled(in, number);
            case DEFERRED -> deferred = number;
            case UNSEEN -> isUnseen = true;
            case RECORD -> {
                if (number > cut.published) {
                    isRestatedLater = true;
                } else if (cut.isLost(number)) {
                    keptLost = number;
                } else {
                    kept = number;
                }
            }
            default -> table(new Now(in.text(), in.text(), in.text(), in.number(), in.number(), in.number(), in.text()));
        }
    }

    private String name() {
        return kind + "/" + subject;
    }

    private void row(Fact.In in) throws IOException {
        Row row = Row.get(in);
        if (row.isDueInState() && row.number <= cut.published) {
            due = row.number;
        }
        if (row.is("purged")) {
            due = 0;
            return;
        }
        if (row.is("restated")) {
            if ("recovered".equals(row.reason)) {
                recovered(row);
            }
            return;
        }
        if (latest != Fact.NONE && row.at < latest) {
            cut.wentBack(latest, row.at);
        }
        latest = row.at;
        if (row.isCancelled() || finalNumber != Fact.NONE && row.is("requested")) {
            deferred = Fact.NONE;
        }
        step = row.step;
        if (finalNumber != Fact.NONE) {
            afterTheEnd(row);
        } else if (last != null && row.generation != generation && !wasFreeLong(row.at)
                && !(row.isStartedOver() && !isLive && row.generation > generation)) {
            report.broken(Report.Invariant.I10, row.number, "%s has generation %d at number %d, and generation %d had not ended", name(), row.generation,
                    row.number, generation);
        }
        generation = row.generation;
        if (row.isGrant) {
            granted(row);
        } else if (row.isHolders()) {
            changed(row);
        } else if (row.is("imported")) {
            isUnfenced = "held".equals(row.state);
            itsFence = row.fence;
            given = row.until;
            isLive = false;
            rises(row);
        } else if (row.isResolved()) {
            if (row.is("renewed") && isLive) {
                until = row.until;
            } else if (row.is("renewed")) {
                given = row.until;
                extended(row);
            } else {
                isLive = isUnfenced = false;
            }
        } else if (row.isCancelled()) {
            isLive = false;
        } else if (row.isLapse()) {
            lapsed(row);
        }
        if (row.changesLease) {
            last = row;
        }
        if (row.isFinal()) {
            finalNumber = row.number;
            finalAt = row.at;
            finalEvent = row.event;
        }
    }

    /**
     * Nobody is granted anything, and yet the fence rises, and its resource goes along. What came to the table by hand covered nothing before, and does not now;
     * what was imported before the journal's oldest row is not known to cover anything.
     */
    private void extended(Row row) throws IOException {
        if (!isUnfenced || itsFence == Fact.NONE || row.fence == itsFence) {
            return;
        }
        fences.replaced(itsFence, row);
        itsFence = row.fence;
    }

    /** The lease ended in a history that a restore or failover left behind, or it is a transfer that waits there. */
    private void recovered(Row row) throws IOException {
        if (isLive || isUnfenced) {
            fences.recovered(isLive ? grant.fence : itsFence, row);
        }
        isLive = isUnfenced = false;
        deferred = Fact.NONE; // its rerun may lie in that history
        last = row;
        step = row.step;
        generation = row.generation;
        finalNumber = "ready".equals(row.state) ? Fact.NONE : row.number;
        finalAt = row.at;
        finalEvent = row.state;
    }

    /** Whether a run that nobody holds may have been purged by that time. */
    private boolean wasFreeLong(long at) {
        Cut.Kind rules = cut.kinds.get(kind);
        return last != null && "free".equals(last.state) && rules != null && at - last.at >= rules.keepFinalUs();
    }

    /** An ended name goes on only by a retry, in a new generation, or after it was purged. */
    private void afterTheEnd(Row row) {
        report.judged(Report.Invariant.I10);
        Cut.Kind rules = cut.kinds.get(kind);
        boolean begins = row.isGrant || row.is("requested") || row.is("imported") || row.isStartedOver();
        boolean isRetried = row.is("retried") && !finalEvent.equals("finished") && row.generation == generation;
        if (isRetried || begins && (row.generation > generation || rules != null && row.at - finalAt >= rules.keepFinalUs())) {
            grant = null;
            isLive = isUnfenced = false;
        } else {
            report.broken(Report.Invariant.I10, row.number, "%s was %s at number %d after it had ended (%s) at number %d%s", name(), row.event, row.number,
                    finalEvent, finalNumber, unlessRaised("keep_final"));
        }
        finalNumber = Fact.NONE;
    }

    private void rises(Row row) {
        if (row.fence == Fact.NONE) {
            return;
        }
        report.judged(Report.Invariant.I1);
        if (highestAt != Fact.NONE && row.fence <= highest) {
            report.broken(Report.Invariant.I1, row.number, "%s: fence %d at number %d is not above %d at number %d", name(), row.fence, row.number, highest, highestAt);
        }
        highest = row.fence;
        highestAt = row.number;
    }

    private void granted(Row row) {
        rises(row);
        report.judged(Report.Invariant.I8);
        if (isUnfenced) {
            report.broken(Report.Invariant.I8, row.number, "%s was granted at number %d to %s; it was in progress without a grant, and "
                                                           + "no operator had resolved it",
                    name(), row.number, row.holder);
        }
        report.judged(Report.Invariant.I2);
        if (isLive) {
            report.broken(Report.Invariant.I2, row.number, "%s was granted to %s (fence %d) at number %d while %s had it (fence %d, number %d), which had not ended",
                    name(), row.holder, row.fence, row.number, grant.holder, grant.fence, grant.number);
        }
        grant = row;
        isLive = true;
        isUnfenced = isUnseen = false;
        until = row.until;
    }

    private void changed(Row row) {
        if (grant != null) {
            compare(row.number, row.event, "names", row.holder, row.fence, row.claimId);
            if (row.is("renewed")) {
                until = row.until;
            }
        } else if (cut.isWhole) {
            report.judged(Report.Invariant.I3);
            report.broken(Report.Invariant.I3, row.number, "%s was %s at number %d, but was never granted", name(), row.event, row.number);
        }
        if (Row.ENDS.contains(row.event)) {
            isLive = false;
        }
    }

    private void compare(long number, String event, String how, String holder, long fence, String claimId) {
        report.judged(Report.Invariant.I3);
        String difference = fence != grant.fence ? "fence " + fence + ", the last grant has " + grant.fence
                : !grant.claimId.equals(claimId) ? "claim " + claimId + ", the last grant has " + grant.claimId
                : !grant.holder.equals(holder) ? "holder " + holder + ", the last grant has " + grant.holder : null;
        if (difference != null) {
            report.broken(Report.Invariant.I3, number, "%s was %s at number %d, which %s %s (number %d)", name(), event, number, how, difference, grant.number);
        }
    }

    private void said(Fact.In in, long number) {
        String event = in.text(), holder = in.text();
        long fence = in.number();
        String claimId = in.text();
        long itsUntil = in.number();
        if (grant == null) {
            report.leftOut(Report.Invariant.I3, I_HAVE_NO_GRANT);
            return;
        }
        compare(number, event, "was requested with", holder, fence, claimId);
        if (itsUntil != Fact.NONE) {
            until = itsUntil;
            if (finalNumber != Fact.NONE) {
                report.broken(Report.Invariant.I10, number, "%s was renewed at number %d after it had ended at number %d", name(), number, finalNumber);
            }
        }
    }

    private void lapsed(Row row) {
        report.judged(Report.Invariant.I8);
        if (row.until == Fact.NONE) {
            report.broken(Report.Invariant.I8, row.number, "%s has no expiry, but %s at number %d", name(), row.is("dead") ? "died" : "expired", row.number);
        } else if (row.claimId == null && cut.isWhole && row.until != given) {
            report.broken(Report.Invariant.I8, row.number, "%s %s at number %d by the expiry %s, which was never set", name(),
                    row.is("dead") ? "died" : "expired", row.number, time(row.until));
        }
        isLive = isUnfenced = false;
    }

    private void table(Now now) {
        isInTable = true;
        if (last == null) {
            withoutJournal(now);
            return;
        }
        String state = now.state;
        if (Row.FINAL_STATES.contains(last.state)) {
            report.judged(Report.Invariant.I10);
            if (!last.state.equals(state)) {
                report.broken(Report.Invariant.I10, last.number, "%s ended at number %d as %s, and is %s in the table", name(), last.number, last.state, state);
            }
            return;
        }
        if ("held".equals(last.state) && isUnfenced && given == Fact.NONE) {
            report.judged(Report.Invariant.I8);
            if (!"held".equals(state) || now.until != Fact.NONE) {
                report.broken(Report.Invariant.I8, last.number, "%s has no expiry since number %d, and in the table it is %s until %s", name(), last.number, state,
                        time(now.until));
            }
            return;
        }
        if ("held".equals(state) && !"held".equals(last.state)) {
            report.judged(Report.Invariant.I2);
            report.broken(Report.Invariant.I2, last.number, "%s ended at number %d (%s, %s), but in the table %s holds it with fence %d until %s", name(),
                    last.number, last.event, last.state, now.holder, now.fence, time(now.until));
            return;
        }
        report.judged(Report.Invariant.I3);
        if (!last.state.equals(state)) {
            report.broken(Report.Invariant.I3, last.number, "%s is %s since number %d, and %s in the table: no command explains this", name(), last.state, last.number, state);
        } else if (!Objects.equals(step, now.step)) {
            report.broken(Report.Invariant.I3, last.number, "%s is at %s by the journal, and at %s in the table: no command explains this", name(), nameOf(step), nameOf(now.step));
        } else if (isLive && grant != null) {
            compareTable(now);
        }
    }

    private static String nameOf(String step) {
        return step == null ? "no step" : step;
    }

    /** What was claimed before there were fences has no claim id, and need not stand in any journal. */
    private void withoutJournal(Now now) {
        if ("held".equals(now.state) && now.claimId != null && cut.reachesBackTo(now.since)) {
            report.judged(Report.Invariant.I3);
            report.broken(Report.Invariant.I3, Fact.NONE, "%s is held by %s in the table since %s (fence %d), but has no journal row", name(), now.holder,
                    time(now.since), now.fence);
        }
    }

    private void compareTable(Now now) {
        if (now.fence != grant.fence || !grant.claimId.equals(now.claimId) || !grant.holder.equals(now.holder)) {
            report.broken(Report.Invariant.I3, grant.number, "%s was granted to %s (fence %d, claim %s) at number %d; in the table its holder is %s (fence %d, claim %s)",
                    name(), grant.holder, grant.fence, grant.claimId, grant.number, now.holder, now.fence, now.claimId);
        } else if (!isUnseen && grant.number > unseenUpto && cut.published == cut.head) {
            report.judged(Report.Invariant.I2);
            if (now.until != until) {
                report.broken(Report.Invariant.I2, grant.number, "%s (fence %d, number %d): its holder was told that it expires at %s; in the table it is %s",
                        name(), grant.fence, grant.number, time(until), time(now.until));
            }
        }
    }

    @Override
    void end() {
        if (kind == null) {
            return;
        }
        if (last != null && !isInTable && !Row.FINAL_STATES.contains(last.state) && !wasFreeLong(cut.takenAtUs)) {
            report.judged(Report.Invariant.I3);
            report.broken(Report.Invariant.I3, last.number, "%s is %s since number %d, but is missing from the tables", name(), last.state, last.number);
        }
        if (deferred != Fact.NONE && finalNumber != Fact.NONE) {
            report.judged(Report.Invariant.I4);
            report.broken(Report.Invariant.I4, deferred, "%s was promised a rerun at number %d, but none began when it ended at number %d", name(), deferred,
                    finalNumber);
        }
        inState();
    }

    /** lease.state is compacted: what counts is the highest number of a key. */
    private void inState() {
        if (due == 0 || isRestatedLater || keptLost > due) {
            return;
        }
        // A purged name is left out of a rebuild once the fence floor has passed it.
        if (kept == 0 && due <= cut.lostUpto && (cut.isRebuilding || !isInTable)) {
            report.leftOut(Report.Invariant.I4, "leases that lease.state had before Kafka lost it, and that are purged or not rebuilt yet");
            return;
        }
        report.judged(Report.Invariant.I4);
        if (kept != due) {
            report.broken(Report.Invariant.I4, due, "lease.state has number %d of %s, the journal %d", kept, name(), due);
        }
    }
}
