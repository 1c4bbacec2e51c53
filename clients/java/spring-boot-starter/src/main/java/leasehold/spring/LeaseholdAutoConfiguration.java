package leasehold.spring;

import io.micrometer.tracing.Tracer;
import java.util.List;
import leasehold.LeaseObserver;
import leasehold.Leasehold;
import leasehold.Tracing;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.support.CustomSQLExceptionTranslatorRegistry;
import org.springframework.jdbc.support.JdbcAccessor;
import org.springframework.jdbc.support.SQLExceptionSubclassTranslator;
import org.springframework.jdbc.support.SQLExceptionTranslator;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.vendor.HibernateJpaDialect;

/** Provides the client, the annotations, monitoring, and the translation of LE010. */
@AutoConfiguration
@EnableConfigurationProperties({LeaseholdProperties.class, BeanProperties.class})
public class LeaseholdAutoConfiguration {
    @Bean
    ClientSettings leaseholdSettings(
            ConfigurableListableBeanFactory beans, LeaseholdProperties properties, BeanProperties uses) {
        return new ClientSettings(beans, properties, uses);
    }

    @Bean
    @ConditionalOnMissingBean
    Leasehold leasehold(ClientSettings settings) {
        return settings.toBuilder().build();
    }

    @Bean
    ActiveCalls leaseholdActiveCalls(ApplicationContext context, LeaseholdProperties properties) {
        return new ActiveCalls(context, properties.drainTimeout());
    }

    @Bean
    static LeasedPostProcessor leasedPostProcessor(ConfigurableListableBeanFactory beans) {
        return new LeasedPostProcessor(beans, Leased.class, new LeasedInterceptor(beans));
    }

    @Bean
    static LeasedPostProcessor leasedJobPostProcessor(ConfigurableListableBeanFactory beans) {
        return new LeasedPostProcessor(beans, LeasedJob.class, new LeasedJobInterceptor(beans));
    }

    @Bean
    static TransactionSupport leaseholdTransactionSupport(ConfigurableListableBeanFactory beans) {
        return new TransactionSupport(beans);
    }

    @Bean
    @ConditionalOnProperty(name = "leasehold.check-data-sources", matchIfMissing = true)
    static CheckedDataSources leaseholdCheckedDataSources() {
        return new CheckedDataSources();
    }

    @Bean
    ItemHandlers leaseholdItemHandlers(
            ConfigurableListableBeanFactory beans, Leasehold client, LeaseholdProperties properties) {
        return new ItemHandlers(beans, client, properties);
    }

    @Bean
    @Lazy(false)
    ApprovalPages leaseholdApprovalPages(ConfigurableListableBeanFactory beans) {
        return new ApprovalPages(beans);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = {"jakarta.servlet.Filter", "org.springframework.web.filter.OncePerRequestFilter"})
    @ConditionalOnBean(ApprovalPage.class)
    static class ApprovalSessions {
        @Bean
        ApprovalSessionFilter leaseholdApprovalSessionFilter(ObjectProvider<ApprovalPage> pages) {
            return new ApprovalSessionFilter(pages);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
    @ConditionalOnProperty(name = "management.health.leasehold.enabled", matchIfMissing = true)
    static class Health3 {
        @Bean
        HealthIndicators.Boot3 leaseholdHealthIndicator(Leasehold client) {
            return new HealthIndicators.Boot3(client);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
    @ConditionalOnProperty(name = "management.health.leasehold.enabled", matchIfMissing = true)
    static class Health4 {
        @Bean
        HealthIndicators.Boot4 leaseholdHealthIndicator(Leasehold client) {
            return new HealthIndicators.Boot4(client);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "io.micrometer.core.instrument.MeterRegistry")
    static class Metrics {
        @Bean
        @ConditionalOnMissingBean(LeaseObserver.class)
        Meters leaseholdMeters() {
            return new Meters();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(Tracer.class)
    static class Traces {
        @Bean
        @ConditionalOnMissingBean
        Tracing leaseholdTracing(ObjectProvider<Tracer> tracers) {
            Tracer tracer = tracers.getIfUnique(() -> Tracer.NOOP);
            return tracer == Tracer.NOOP ? Tracing.NONE : new MicrometerTracing(tracer);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.batch.core.repository.JobRepository")
    static class Batch {
        @Bean
        static Jobs.PostProcessor leaseholdJobRepositories(ObjectProvider<Leasehold> client, BeanFactory beans) {
            return new Jobs.PostProcessor(client, beans);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(JdbcAccessor.class)
    static class Jdbc {
        /** MyBatis and jOOQ make their own translators, which ask this registry. It lasts as long as the JVM. */
        static {
            var registry = CustomSQLExceptionTranslatorRegistry.getInstance();
            for (String product : List.of("PostgreSQL", "MySQL", "MariaDB")) {
                SQLExceptionTranslator own = registry.findTranslatorForDatabase(product);
                registry.registerTranslator(product, before(own != null ? own : (task, sql, error) -> null));
            }
        }

        @Bean
        static BeanPostProcessor leaseholdJdbcTranslation() {
            return new BeanPostProcessor() {
                @Override
                public Object postProcessAfterInitialization(Object bean, String name) {
                    if (bean instanceof JdbcAccessor template) {
                        template.setExceptionTranslator(before(template.getExceptionTranslator()));
                    }
                    return bean;
                }
            };
        }

        static SQLExceptionTranslator before(SQLExceptionTranslator next) {
            return (task, sql, error) -> RowLeasedException.find(error).map(DataAccessException.class::cast)
                    .orElseGet(() -> next.translate(task, sql, error));
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(value = EntityManagerFactoryInfo.class, name = "org.hibernate.Session")
    static class Jpa {
        // A dialect without a translator classifies failed commits like this, and leaves the rest to Hibernate.
        private static final SQLExceptionTranslator DIALECT_DEFAULT = (task, sql, error) ->
                task.startsWith("Hibernate transaction")
                        ? new SQLExceptionSubclassTranslator().translate(task, sql, error) : null;

        @Bean
        @Lazy(false)
        StoredFiles leaseholdStoredFiles(ConfigurableListableBeanFactory beans, Leasehold client) {
            return new StoredFiles(beans, client);
        }

        @Bean
        static BeanPostProcessor leaseholdJpaTranslation(ObjectProvider<SQLExceptionTranslator> custom) {
            return new BeanPostProcessor() {
                @Override
                public Object postProcessAfterInitialization(Object bean, String name) {
                    if (bean instanceof EntityManagerFactoryInfo factory
                            && factory.getJpaDialect() instanceof HibernateJpaDialect dialect) {
                        dialect.setJdbcExceptionTranslator(Jdbc.before(custom.getIfUnique(() -> DIALECT_DEFAULT)));
                    }
                    return bean;
                }
            };
        }
    }
}
