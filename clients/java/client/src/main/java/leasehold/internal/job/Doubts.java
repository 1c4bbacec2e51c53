package leasehold.internal.job;

import java.util.Collections;
import java.util.Map;
import java.util.Set;
import leasehold.LeaseException;
import leasehold.internal.link.Link;

/** Why a finished period's amounts may be wrong, beside what {@link Warnings} and Spring Batch find. */
final class Doubts {
    static final String UNCOMPARED = "its guarded rows changed before it had finished, and it could not compare all "
            + "of them after its last chunk. Its amounts are right unless that change fired no trigger, as by "
            + "replication, and came while chunks ran";
    static final String BLIND = "it started over, and could not see which tables its chunks had written. Whatever its "
            + "discard has left, such as a balance, was written twice: check that. Its log says how to let the job "
            + "see that on this server";
    static final String UNCHECKED = "it could not tell whether the tables that it reads are protected; its log says "
            + "why";

    private Doubts() {}

    /**
     * Describes the earlier job's output if its count is not the recorded one, unless this job writes it too; or null.
     * A failure only warns, because the job may have no privilege on all of that output.
     */
    static String findChangedInput(History history, Declared declared, Set<String> ownWrites) {
        if (declared.after() == null || declared.release() != null) {
            return null;
        }
        String[] change = {null};
        try {
            Plan plan = Plan.of(history.of(declared.afterRun()).readPeriod());
            Output output = plan.output(declared.period().name());
            if (output.isDeclared() && Collections.disjoint(output.tables(), ownWrites)) {
                history.transact(null, open -> change[0] = describe(declared, plan.rows(),
                        output.count(open.connection())));
            }
        } catch (LeaseException error) {
            Link.LOG.warn("{} cannot count the output of the job {}: {}", history.run(), declared.after(),
                    error.getMessage());
        }
        return change[0];
    }

    private static String describe(Declared declared, Map<String, Long> recorded, Map<String, Long> counts) {
        return counts.keySet().stream().filter(entry -> recorded.containsKey(entry)
                && !recorded.get(entry).equals(counts.get(entry))).findFirst()
                .map(entry -> "the job " + declared.after() + " finished with " + recorded.get(entry) + " rows in "
                        + entry.replace("\"", "") + ", and this job found " + counts.get(entry)).orElse(null);
    }
}
