package leasehold.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Import;

/**
 * On a Spring Boot test: replaces Kafka and the coordinator by a {@link leasehold.TestLeasehold} bean, which is reset
 * after each test method.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@Import(KitBeans.class)
@ImportAutoConfiguration(LeaseholdAutoConfiguration.class)
public @interface InProcessLeasehold {}
