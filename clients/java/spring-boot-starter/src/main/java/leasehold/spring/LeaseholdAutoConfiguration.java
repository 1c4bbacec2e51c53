package leasehold.spring;

import leasehold.Leasehold;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.support.JdbcAccessor;
import org.springframework.jdbc.support.SQLExceptionSubclassTranslator;
import org.springframework.jdbc.support.SQLExceptionTranslator;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.vendor.HibernateJpaDialect;

/** Provides the client, the annotations, and the translation of LE010. */
@AutoConfiguration
@EnableConfigurationProperties({LeaseholdProperties.class, BeanProperties.class})
public class LeaseholdAutoConfiguration {
    @Bean
    @ConditionalOnMissingBean
    Leasehold leasehold(ConfigurableListableBeanFactory beans, LeaseholdProperties properties, BeanProperties uses) {
        Leasehold.Builder client = properties.toBuilder();
        if (uses.database() != null) {
            client.database(Databases.named(beans, uses.database()));
        }
        return client.build();
    }

    @Bean
    static LeasedPostProcessor leasedPostProcessor(ConfigurableListableBeanFactory beans) {
        return new LeasedPostProcessor(beans);
    }

    @Bean
    static TransactionSupport leaseholdTransactionSupport(ConfigurableListableBeanFactory beans) {
        return new TransactionSupport(beans);
    }

    @Bean
    ItemHandlers leaseholdItemHandlers(
            ConfigurableListableBeanFactory beans, Leasehold client, LeaseholdProperties properties) {
        return new ItemHandlers(beans, client, properties);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = Execution.CLASS_NAME)
    static class Batch {
        @Bean
        static Jobs.PostProcessor leaseholdJobRepositories() {
            return new Jobs.PostProcessor();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(JdbcAccessor.class)
    static class Jdbc {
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
