package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.List;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.RefusedException;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.store.DatabaseIdentity;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** Keeps a job that is new in its database from taking the name of another database's job. It serves one call. */
public final class NameCheck {
    private final JobStore history;
    private final String kind;
    private final String job;
    private final String after;
    private final Reporter reporter;
    private volatile boolean hasPassed;
    private volatile LeaseException failure;

    /** {@code after} may be null. The reporter takes a lease's name in place of a period's. */
    public NameCheck(JobStore history, String kind, String job, String after, Reporter reporter) {
        this.history = history;
        this.kind = kind;
        this.job = job;
        this.after = after;
        this.reporter = reporter;
    }

    /** Comes before each report and start, which would replace the other job's calendar or take its period. */
    public void require(String period) {
        if (hasPassed) {
            return;
        }
        if (after != null) {
            check(after, period);
        }
        check(job, period);
        hasPassed = true;
    }

    /** A period that waits only logs a report that fails, but waiting does not free a name. */
    public JobOutcome confirm(JobOutcome outcome) {
        if (failure != null && outcome == JobOutcome.NOT_READY) {
            throw failure;
        }
        return outcome;
    }

    private boolean hasAttempts(String name) {
        List<JobRow> periods = new ArrayList<>();
        String prefix = kind + "/" + name + "/";
        history.transact(null, open -> periods.addAll(history.table().readStates(open.connection(), prefix).values()));
        return periods.stream().anyMatch(period -> period.fence() > 0);
    }

    private void check(String name, String period) {
        String here = hasAttempts(name) ? null : DatabaseIdentity.find(history);
        if (here == null) {
            return;
        }
        String lease = name + "/" + period;
        var question = Wire.object().put("code", "new").put("place", here);
        JsonNode answer;
        try {
            answer = reporter.send(lease, after == null ? question : question.put("after", after));
        } catch (RefusedException refusal) {
            return; // A coordinator before 0.8.0 does not know the question. Any other refusal comes again.
        }
        String there = answer.path("place").textValue();
        if (there == null) {
            return;
        }
        String run = kind + "/" + job + "/" + period;
        String reason;
        if (answer.path("state").asText().equals("finished") && after == null) {
            reason = Say.FINISHED_IN_COPY.of(there, here); // This may be a restore to another server.
            history.of(run).mark(RowState.Period.MUST_START_OVER);
            reporter.tryToReport(lease, Reporter.Code.BLOCKED, reason);
        } else {
            reason = Say.NAME_TAKEN.of(kind + "/" + name, there, here);
        }
        failure = new LeaseException(run + " did not begin: " + reason);
        throw failure;
    }
}
