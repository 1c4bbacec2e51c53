package leasehold.spring;

import java.util.List;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * For a job repository with transactions of its own, as in a second database. It commits a chunk's position before the
 * chunk. If the process dies in between, or the chunk then fails, a restart would skip that chunk.
 */
final class SplitCommits {
    /** In a job's execution context: the id of an execution that may be, or has been, between two such commits. */
    private static final String DOUBT = "leasehold.split";
    /** The same id, once a chunk has failed there. */
    private static final String FAILED = "leasehold.split.failed";
    /** Set while the repository saves a step inside a leased chunk. */
    private static final ThreadLocal<Runnable> ON_OWN_TRANSACTION = new ThreadLocal<>();

    private SplitCommits() {}

    /** Encloses a call that saves a step. Once the repository is known to commit first, the checks precede it. */
    static Object around(MethodInvocation saving, Execution job, Object repository) throws Throwable {
        List<Participant> chunk = Participant.current().toList();
        if (chunk.isEmpty()) {
            return saving.proceed();
        }
        if (isInDoubt(job)) {
            chunk.forEach(Participant::verifyEarly);
        }
        ON_OWN_TRANSACTION.set(() -> {
            if (!isInDoubt(job)) {
                job.put(DOUBT, job.id());
                job.saveContext(repository); // in the transaction that has the first position
            }
        });
        try {
            return saving.proceed();
        } finally {
            ON_OWN_TRANSACTION.remove();
            if (isInDoubt(job)) {
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void afterCompletion(int status) {
                        if (status != STATUS_COMMITTED) {
                            job.put(FAILED, job.id());
                        }
                    }
                });
            }
        }
    }

    /** The repository has begun a transaction on this thread. */
    static void noteOwnTransaction() {
        Runnable note = ON_OWN_TRANSACTION.get();
        ON_OWN_TRANSACTION.remove();
        if (note != null) {
            note.run();
        }
    }

    /** An execution that ends in order, with every saved chunk committed, can be restarted. */
    static void end(Execution job, Object repository) {
        if (isInDoubt(job) && !isOwn(job, FAILED)) {
            accept(job);
            job.saveContext(repository);
        }
    }

    static void refuseRestart(Execution job) {
        if (job.get(DOUBT, Number.class) != null && !isInDoubt(job)) {
            throw new IllegalStateException("cannot restart the job " + job.jobName() + ": its job repository commits "
                    + "apart from the chunks, so it may count a chunk that did not commit; launch a new job instance "
                    + "that discards the earlier output, or use @LeasedJob, which keeps the position with the output");
        }
    }

    static void accept(Execution job) {
        job.put(DOUBT, null);
    }

    private static boolean isInDoubt(Execution job) {
        return isOwn(job, DOUBT);
    }

    private static boolean isOwn(Execution job, String key) {
        Number id = job.get(key, Number.class);
        return id != null && id.longValue() == job.id();
    }
}
