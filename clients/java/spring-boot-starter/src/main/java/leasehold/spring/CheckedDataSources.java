package leasehold.spring;

import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.CheckedConnection;
import leasehold.Lease;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.NameMatchMethodPointcutAdvisor;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.PriorityOrdered;
import org.springframework.util.ClassUtils;

/**
 * Makes every DataSource bean give leased work a {@link CheckedConnection}, whichever library asks for it. The bean
 * keeps its class, and other threads get the pool's connections as they are.
 */
final class CheckedDataSources implements BeanPostProcessor, PriorityOrdered {
    /** Their writes are not the work's: ids are drawn even if it rolls back, and a job must record its failure. */
    private static final List<String> BOOKKEEPING = List.of(
            "org.hibernate.id.enhanced.", "org.springframework.jdbc.support.incrementer.",
            "org.springframework.batch.core.repository.");

    private final Set<String> checked = ConcurrentHashMap.newKeySet();

    /** Whether a write can pass unseen through a DataSource bean, beside a transaction on another. */
    static boolean hasBypass(ListableBeanFactory beans) {
        List<String> names = List.of(BeanFactoryUtils.beanNamesForTypeIncludingAncestors(beans, DataSource.class));
        CheckedDataSources own = beans.getBeanProvider(CheckedDataSources.class).getIfUnique();
        return names.size() != 1 && (names.isEmpty() || own == null || !own.checked.containsAll(names));
    }

    /** It must exist before other post-processors make a DataSource. */
    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (!(bean instanceof DataSource)) {
            return bean;
        }
        Class<?> type = ClassUtils.getUserClass(bean);
        if (!Proxy.isProxyClass(type) && hasFinalParts(type)) {
            LoggerFactory.getLogger("leasehold").warn("writes to the DataSource '{}' are checked only in transactions, "
                    + "because {} is final or has final methods; wrap it in a DelegatingDataSource", name, type);
            return bean;
        }
        var connecting = new NameMatchMethodPointcutAdvisor((MethodInterceptor) CheckedDataSources::connect);
        connecting.setMappedName("getConnection");
        var proxy = new ProxyFactory(bean);
        proxy.setProxyTargetClass(true);
        proxy.addAdvisor(connecting);
        checked.add(name);
        return proxy.getProxy();
    }

    private static boolean hasFinalParts(Class<?> type) {
        return Modifier.isFinal(type.getModifiers()) || Stream.of(type.getMethods()).anyMatch(method ->
                Modifier.isFinal(method.getModifiers()) && method.getDeclaringClass() != Object.class);
    }

    /** A connection that is opened for bookkeeping may go on to do the work. */
    private static Object connect(MethodInvocation call) throws Throwable {
        return SpringTransactions.leases().isEmpty() ? call.proceed()
                : CheckedConnection.wrap(() -> (Connection) call.proceed(), CheckedDataSources::leases);
    }

    private static List<Lease> leases() {
        List<Lease> leases = SpringTransactions.leases();
        return leases.isEmpty() || isBookkeeping() ? List.of() : leases;
    }

    private static boolean isBookkeeping() {
        return StackWalker.getInstance().walk(frames -> frames.anyMatch(
                frame -> BOOKKEEPING.stream().anyMatch(frame.getClassName()::startsWith)));
    }
}
