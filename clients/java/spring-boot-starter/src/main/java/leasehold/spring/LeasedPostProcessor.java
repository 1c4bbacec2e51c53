package leasehold.spring;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.aopalliance.aop.Advice;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.autoproxy.AbstractBeanFactoryAwareAdvisingPostProcessor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;

/** Proxies beans with the methods of one annotation, outside their transactions and before they are scheduled. */
final class LeasedPostProcessor extends AbstractBeanFactoryAwareAdvisingPostProcessor
        implements SmartInitializingSingleton {
    private final ConfigurableListableBeanFactory beans;
    private final Class<? extends Annotation> annotation;
    private final Set<String> exposedEarly = ConcurrentHashMap.newKeySet();
    private final Set<String> seen = ConcurrentHashMap.newKeySet();
    private final Set<Class<?>> checked = ConcurrentHashMap.newKeySet();

    LeasedPostProcessor(
            ConfigurableListableBeanFactory beans, Class<? extends Annotation> annotation, Advice interceptor) {
        this.beans = beans;
        this.annotation = annotation;
        advisor = new DefaultPointcutAdvisor(new AnnotationMatchingPointcut(null, annotation, true), interceptor);
        setBeforeExistingAdvisors(true);
        setProxyTargetClass(true);
        setOrder(LOWEST_PRECEDENCE - 1);
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        Class<?> type = ClassUtils.getUserClass(bean);
        Set<Method> methods = AnnotatedMethods.find(type, annotation).keySet();
        if (!methods.isEmpty() && !checked.contains(type)) {
            SelfCalls.refuse(type, methods, annotation.getSimpleName());
            if (annotation == LeasedJob.class) {
                methods.forEach(method -> new JobAttributes(beans, method).checkConstants());
            }
            checked.add(type);
        }
        return bean;
    }

    /** In a circular reference, such as an injected {@code self}, this is the object that other beans get. */
    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
        for (Method method : leasedMethods(bean)) {
            if (LeasedInterceptor.isScheduled(method)) {
                throw new IllegalStateException("the bean " + name + " is in a circular reference, so Spring would "
                        + "schedule it without a lease; inject it with @Lazy: " + method);
            }
        }
        exposedEarly.add(name);
        return super.postProcessAfterInitialization(bean, name);
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        seen.add(name);
        return exposedEarly.remove(name) ? bean : super.postProcessAfterInitialization(bean, name);
    }

    /** A bean that another post-processor depends on may be older than this one. */
    @Override
    public void afterSingletonsInstantiated() {
        for (String name : beans.getSingletonNames()) {
            Object bean = beans.getSingleton(name);
            if (!seen.contains(name) && beans.containsBeanDefinition(name) && !leasedMethods(bean).isEmpty()) {
                throw new IllegalStateException("the bean " + name + " was created too early for @"
                        + annotation.getSimpleName() + " to apply; inject it with @Lazy into the post-processor that "
                        + "needs it");
            }
        }
    }

    private Set<Method> leasedMethods(Object bean) {
        return bean == null ? Set.of()
                : AnnotatedMethods.find(AopProxyUtils.ultimateTargetClass(bean), annotation).keySet();
    }
}
