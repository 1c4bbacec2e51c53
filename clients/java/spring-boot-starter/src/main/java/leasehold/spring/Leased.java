package leasehold.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Makes each call of a bean's method a run. Returning finishes the run, and an exception fails it. The run encloses
 * the method's transaction, which rolls back on any exception or a known loss of the lease. A refused start throws,
 * except that a {@code @Scheduled} method is skipped if its own name is held or final, or the kind is paused.
 *
 * <p>Text attributes take {@code ${properties}}. Name, resources and watch also take {@code #{SpEL}} over the
 * arguments.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface Leased {
    String kind();

    /** The default is the qualified name of the method, which implies {@link #again}. */
    String name() default "";

    /** Each is a name, or one expression that gives a collection or array of names. */
    String[] resources() default {};

    /**
     * Queries whose rows must not change during the run. Each {@code #{expression}} is a bound parameter, or a list of
     * them if it gives a collection.
     */
    String[] watch() default {};

    /** Reads watched queries not before each commit, but before the first, at the end, and for a tenth of the time. */
    boolean compareSparingly() default false;

    /** The name of the DataSource bean with the guarded and watched tables; by default, leasehold.database. */
    String database() default "";

    /** The name of the DataSource bean that the method reads, if that is a replica of the database. */
    String replica() default "";

    /** Makes each call a new generation. Implied for a scheduled method whose name has no expression. */
    boolean again() default false;

    /** With {@link #again}: a call after a failure or crash continues that generation instead. */
    boolean resume() default false;

    /** Declares that each call discards or redoes all that earlier attempts wrote, so the basis counts from it. */
    boolean afresh() default false;

    /**
     * Declares that the method writes only in Spring's transactions, so that a call that committed none has left
     * nothing. Implied by {@code @Transactional} on the method, in an application with one DataSource.
     */
    boolean transactional() default false;

    /** Refuses a new generation until this long after the last grant, so that hosts with skewed clocks run once. */
    String minHold() default "";

    /** Has the coordinator report the name as overdue if it has not finished again within this time. */
    String expectEvery() default "";

    boolean requireGuarded() default false;

    /** Runs even if it cannot pin a type that a set-up file guards. Those rows can then be edited during the run. */
    boolean allowUnguarded() default false;

    String waitUpTo() default "0s";

    String ttl() default "30s";

    /** How long the lease is renewed without a {@code check()}. */
    String timeout() default "1h";
}
