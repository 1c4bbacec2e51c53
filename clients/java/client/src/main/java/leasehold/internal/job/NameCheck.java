package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.store.DatabaseIdentity;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** Keeps a job that is new in its database from taking the name of another database's job. It serves one call. */
public final class NameCheck {
    private final JobStore store;
    private final String kind;
    private final String job;
    private final String earlierJob;
    private final Reporter reporter;
    private volatile boolean hasPassed;
    private volatile LeaseException failure;

    /** The earlier job may be null. The reporter takes {@code job/period} in place of a period's name. */
    public NameCheck(JobStore store, String kind, String job, String earlierJob, Reporter reporter) {
        this.store = store;
        this.kind = kind;
        this.job = job;
        this.earlierJob = earlierJob;
        this.reporter = reporter;
    }

    /** Call this before each report and start, which would replace the other job's calendar or take its period. */
    public void require(String period) {
        if (hasPassed) {
            return;
        }
        if (earlierJob != null) {
            check(earlierJob, period);
        }
        check(job, period);
        hasPassed = true;
    }

    /** Throws again if a waiting period has only logged the refusal, because waiting does not free a name. */
    public JobOutcome confirm(JobOutcome outcome) {
        if (failure != null && outcome == JobOutcome.NOT_READY) {
            throw failure;
        }
        return outcome;
    }

    private boolean hasAttempts(String name) {
        String prefix = kind + "/" + name + "/";
        return store.query(connection -> store.table().hasAttempts(connection, prefix));
    }

    private void check(String name, String period) {
        String here = hasAttempts(name) ? null : DatabaseIdentity.find(store);
        if (here == null) {
            return;
        }
        String lease = name + "/" + period;
        var question = Wire.object().put("code", "new").put("place", here);
        if (earlierJob != null) {
            question.put("after", earlierJob);
        }
        JsonNode answer = reporter.send(lease, question);
        String there = answer.path("place").textValue();
        if (there == null) {
            return;
        }
        String run = kind + "/" + job + "/" + period;
        if (answer.path("state").asText().equals("finished") && earlierJob == null) {
            // This may be a restore to another server.
            store.ofRun(run).mark(RowState.Period.MUST_START_OVER);
            failure = reporter.refuse(lease, run, Messages.FINISHED_IN_COPY.reason(there, here));
        } else {
            failure = Reporter.notBegun(run, Messages.NAME_TAKEN.reason(kind + "/" + name, there, here));
        }
        throw failure;
    }
}
