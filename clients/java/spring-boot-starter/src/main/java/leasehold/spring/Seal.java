package leasehold.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** The columns of a {@link LeasedJob}'s output that a release sends. See {@link leasehold.JobCall#seal}. */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({})
public @interface Seal {
    String payee();

    String amount();

    /** With the currency's column, a payee gets one transfer for each currency, and no sum mixes them. */
    String currency() default "";

    /** Further columns that must not change. */
    String[] also() default {};

    /** A query with the columns payee and account. See {@link leasehold.JobCall#account}. */
    String account() default "";

    /** The least balance that is paid, as in "1000" or "10 USD". See {@link leasehold.JobCall#minimum}. */
    String[] minimum() default {};

    /** See {@link leasehold.JobCall#holdOnChange(boolean)}. */
    boolean holdOnChange() default true;
}
