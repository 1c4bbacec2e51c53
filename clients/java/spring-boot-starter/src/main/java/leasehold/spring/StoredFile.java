package leasehold.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a String attribute of an entity or an embeddable, or an element collection of strings, as the key of a file.
 * When Hibernate replaces the key or deletes the row, the key goes to the outbox. The kind's {@link FileKind}, or an
 * {@link ItemHandler} method that takes a String, then gets it, unless a marked column still has it. Attributes take
 * {@code ${properties}}.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.FIELD, ElementType.METHOD})
public @interface StoredFile {
    /** Use one for each store. */
    String kind() default "files";

    /** How long a file outlives its last reference, and so how long a mistake can be undone. */
    String delay() default "7d";
}
