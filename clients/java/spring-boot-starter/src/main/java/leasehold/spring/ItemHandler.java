package leasehold.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a worker for a singleton bean's method while the application context runs. The method returns void and
 * takes an Item, a Batch, or the String key of a {@link StoredFile} that is no longer in use. Or it takes nothing and
 * returns the {@link leasehold.Sender} that handles the items, and is called once. Attributes take
 * {@code ${properties}}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface ItemHandler {
    String kind();

    String concurrency() default "4";

    /** If it is empty, the default of {@link leasehold.WorkerBuilder#prefetch} applies. */
    String prefetch() default "";

    String ttl() default "30s";

    /** How long a lease is renewed without a {@code check()}. */
    String timeout() default "10m";
}
