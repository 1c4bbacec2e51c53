package leasehold.spring;

import org.springframework.aop.framework.autoproxy.AbstractBeanFactoryAwareAdvisingPostProcessor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/** Proxies beans with {@link Leased} methods, outside their transactions and before they are scheduled. */
final class LeasedPostProcessor extends AbstractBeanFactoryAwareAdvisingPostProcessor {
    LeasedPostProcessor(ConfigurableListableBeanFactory beans) {
        var pointcut = new AnnotationMatchingPointcut(null, Leased.class, true);
        advisor = new DefaultPointcutAdvisor(pointcut, new LeasedInterceptor(beans));
        setBeforeExistingAdvisors(true);
        setProxyTargetClass(true);
        setOrder(LOWEST_PRECEDENCE - 1);
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        AnnotatedMethods.find(bean.getClass(), Leased.class);
        return bean;
    }
}
