package leasehold.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Makes a bean's method a job, which does its work exactly once for each period. The method is called only while the
 * period has work left, and writes its output in the chunks of {@link CurrentJob#get}. It returns void, or a
 * {@link leasehold.JobOutcome}: the method's own value is then replaced by the call's.
 *
 * <p>Text attributes take {@code ${properties}}. Name, period, reads and watch also take {@code #{SpEL}} over the
 * arguments and beans.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface LeasedJob {
    String name();

    String period();

    /** Guarded resources, such as {@code contract/*}. Each is a name, or an expression that gives several. */
    String[] reads();

    /** Queries whose rows must be the same for all chunks. See {@link Leased#watch}. */
    String[] watch() default {};

    /** Has the coordinator report the job as overdue if none of its periods finishes within this time. */
    String expectEvery() default "";

    /** The name of the DataSource bean with the guarded tables; by default leasehold.database, or the primary one. */
    String database() default "";

    /** The name of the manager that commits the output; by default that of the database, or the primary one. */
    String transactionManager() default "";

    String kind() default "settlement";

    String waitUpTo() default "1m";

    String ttl() default "30s";

    /** How long the lease is renewed without a chunk. */
    String timeout() default "1h";
}
