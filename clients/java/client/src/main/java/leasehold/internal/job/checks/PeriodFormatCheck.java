package leasehold.internal.job.checks;

import java.sql.SQLException;
import java.sql.SQLWarning;
import java.util.regex.Pattern;
import leasehold.LeaseException;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.text.Messages;

/** Finds a column of the output that cannot hold a period's name such as 2026-11, because it has numbers. */
public final class PeriodFormatCheck {
    private static final Pattern DASHED = Pattern.compile("\\d{4}(-\\d\\d){1,2}");
    /** PostgreSQL raises this error where MySQL warns. */
    private static final String NOT_A_NUMBER = "22P02";

    private PeriodFormatCheck() {}

    /** Describes the first such column, or returns null. Any other fault of the output is left to the attempt. */
    public static String find(JobStore store, Output output) {
        String period = output.period().name();
        if (!DASHED.matcher(period).matches()) {
            return null;
        }
        for (int index = 0; index < output.entries().size(); index++) {
            if (output.hasPeriodColumn(index) && refusesName(store, output, index)) {
                String entry = '"' + output.entries().get(index) + '"';
                return Messages.PERIOD_FORMAT.of(entry, period, period.replace("-", ""));
            }
        }
        return null;
    }

    private static boolean refusesName(JobStore store, Output output, int index) {
        try {
            store.transactUnleased(connection -> output.probePeriodColumn(connection, index));
            return false;
        } catch (LeaseException error) {
            return error.getCause() instanceof SQLException refusal
                    && (NOT_A_NUMBER.equals(refusal.getSQLState()) || refusal.getCause() instanceof SQLWarning);
        }
    }
}
