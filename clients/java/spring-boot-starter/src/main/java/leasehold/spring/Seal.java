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

    /** Further columns that must not change. */
    String[] also() default {};
}
