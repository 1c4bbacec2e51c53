package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.Comparator;
import java.util.Map;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Notices that a lower version settles a period than the one before, as on a host that has missed a deployment. */
public final class OlderVersionCheck {
    private OlderVersionCheck() {}

    /** Returns the report, or null. Only the period that has finished last counts, so a rollback is reported once. */
    public static Reason find(Connection connection, JobStore period, JobSpec spec) throws SQLException {
        if (spec.isRelease() || !(spec.hasCalendar() || spec.hasSeal())) {
            return null;
        }
        Map<String, JobRow> finished = period.table().readFinished(connection, period.job() + "/");
        if (finished.isEmpty()) {
            return null;
        }
        String last = Collections.max(finished.keySet(), Comparator.comparing(name -> finished.get(name).fence()));
        int version = BasisDigests.versionIn(finished.get(last).basis());
        return version > spec.version() ? Messages.OLDER_VERSION.reason(spec.version(), version, last) : null;
    }
}
