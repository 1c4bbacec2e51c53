/** What a job declares for one period. The public class JobCall builds a {@code JobSpec} from its options. */
package leasehold.internal.job.spec;
