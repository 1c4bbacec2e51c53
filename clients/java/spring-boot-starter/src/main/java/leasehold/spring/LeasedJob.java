package leasehold.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import leasehold.Every;

/**
 * Makes a bean's method a job, which does its work exactly once for each period. The method is called only while the
 * period has work left, and writes its output in the chunks of {@link CurrentJob#get}. It returns void, or a
 * {@link leasehold.JobOutcome}: the method's own value is then replaced by the call's.
 *
 * <p>Give it either a calendar, with every, first and zone, or one period. Text attributes take {@code ${properties}}.
 * Name, period, first, zone and after also take {@code #{SpEL}} over the arguments and beans. So do reads, watch and
 * ready, which have {@code #period} as well, and with a calendar {@code #start} and {@code #end}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface LeasedJob {
    String name();

    /** The one period of this call, for a job without a calendar. */
    String period() default "";

    /** The length of the calendar's periods. A call settles each that has ended and is owed, oldest first. */
    Every[] every() default {};

    /** The first period to settle, such as 2026-06, 2026-W23 or 2026-06-01. Later ones are spelled like it. */
    String first() default "";

    /** Where days begin: UTC, or a region's name such as Asia/Seoul. */
    String zone() default "";

    /** The zone of the values in time columns that have none. See {@link leasehold.JobCalendar#columnZone}. */
    String columnZone() default "";

    /** See {@link leasehold.JobCalendar#delay}. */
    String delay() default "";

    /** See {@link leasehold.JobCalendar#lateAfter}. */
    String lateAfter() default "";

    /** See {@link leasehold.JobCalendar#catchUp}. -1 stands for the default. */
    int catchUp() default -1;

    /** See {@link leasehold.JobCalendar#lookBack}. */
    int lookBack() default Integer.MAX_VALUE;

    /** The tables that it writes, such as {@code payout.period}. See {@link leasehold.JobCall#output}. */
    String[] output() default {};

    /** The payees and amounts that a release may send. It takes at most one. */
    Seal[] seal() default {};

    /** Rows of the output that must never be discarded. See {@link leasehold.JobCall#keep}. */
    String[] keep() default {};

    /** Tables that need no protection and no discarding. See {@link leasehold.JobCall#exempt}. */
    String[] exempt() default {};

    /** Whether a period may finish although the first table of its output has no row of it. */
    boolean allowEmpty() default false;

    /** An expression such as {@code #{@imports.isDone(#period)}}. While it is false, the period waits. */
    String ready() default "";

    /** See {@link leasehold.JobCall#version}. */
    int version() default 0;

    /** The job that must have finished the same period. See {@link leasehold.JobCall#after}. */
    String after() default "";

    /**
     * Guarded resources, such as {@code contract/*}. Each is a name, or an expression that gives several. A job needs
     * this or {@code watch}.
     */
    String[] reads() default "";

    /** Queries whose rows must be the same for all chunks. See {@link Leased#watch}. */
    String[] watch() default {};

    /** Has the coordinator report the job as overdue if none of its periods finishes within this time. */
    String expectEvery() default "";

    /** The name of the DataSource bean with the guarded tables; by default leasehold.database, or the primary one. */
    String database() default "";

    /** The name of the DataSource bean that the chunks read, if that is a replica of the database. */
    String replica() default "";

    /** The name of the manager that commits the output; by default that of the database, or the primary one. */
    String transactionManager() default "";

    String kind() default "settlement";

    String waitUpTo() default "1m";

    String ttl() default "30s";

    /** How long the lease is renewed without a chunk. */
    String timeout() default "1h";
}
