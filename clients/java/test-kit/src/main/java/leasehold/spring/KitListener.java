package leasehold.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import java.util.function.Consumer;
import leasehold.TestLeasehold;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.support.AbstractTestExecutionListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Notes the transaction of a {@code @Transactional} test, and resets the kit after each test. */
final class KitListener extends AbstractTestExecutionListener implements TestLeasehold.Transactions {
    private static final ThreadLocal<String> TEST_TRANSACTION = new ThreadLocal<>();
    private static final String JPA = "jakarta.persistence.EntityManagerFactory";
    private static final String HIBERNATE = "org.hibernate.Cache";

    /** Null in the instance that only listens to tests. */
    private final ListableBeanFactory beans;

    KitListener() {
        this(null);
    }

    KitListener(ListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public void beforeTestMethod(TestContext test) throws SQLException {
        TEST_TRANSACTION.set(TransactionSynchronizationManager.getCurrentTransactionName());
        if (hasKit(test)) {
            for (Connection connection : SpringTransactions.connections()) { // they were opened before any run
                test.getApplicationContext().getBean(TestLeasehold.class).admitFences(connection);
            }
        }
    }

    @Override
    public void afterTestMethod(TestContext test) {
        TEST_TRANSACTION.remove();
        if (hasKit(test)) {
            test.getApplicationContext().getBean(TestLeasehold.class).reset();
        }
    }

    @Override
    public boolean isTests() {
        String name = TEST_TRANSACTION.get();
        return name != null && name.equals(TransactionSynchronizationManager.getCurrentTransactionName());
    }

    @Override
    public void afterCommit(Runnable action) {
        afterCompletion(hasCommitted -> {
            if (hasCommitted) {
                action.run();
            }
        });
    }

    @Override
    public void atCommit(Runnable action) {
        if (SpringTransactions.LISTENER.isOpen(null)) {
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public int getOrder() {
                    return HIGHEST_PRECEDENCE;
                }

                @Override
                public void afterCommit() {
                    action.run();
                }
            });
        }
    }

    @Override
    public void afterCompletion(Consumer<Boolean> action) {
        if (isTests() || !SpringTransactions.LISTENER.isOpen(null)) {
            action.accept(true);
            return;
        }
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCommit() {
                action.accept(true);
            }

            @Override
            public void afterCompletion(int status) {
                if (status != STATUS_COMMITTED) {
                    action.accept(false);
                }
            }
        });
    }

    @Override
    public boolean isOfTasklet() {
        return SpringTransactions.HAS_BATCH && (Execution.isInStepWithoutItems() || Execution.isAfterChunks());
    }

    @Override
    public void clearCaches() {
        for (CacheManager manager : beans.getBeansOfType(CacheManager.class).values()) {
            manager.getCacheNames().stream().map(manager::getCache).filter(Objects::nonNull).forEach(Cache::invalidate);
        }
        if (SpringTransactions.isPresent(HIBERNATE)) {
            beans.getBeansOfType(ClassUtils.resolveClassName(JPA, null)).values().forEach(KitListener::clearHibernate);
        }
    }

    /** JPA's own evictAll leaves the results of queries. */
    private static void clearHibernate(Object factory) {
        Object cache = ReflectionUtils.invokeMethod(
                ClassUtils.getMethod(ClassUtils.resolveClassName(JPA, null), "getCache"), factory);
        Class<?> type = ClassUtils.resolveClassName(HIBERNATE, null);
        if (type.isInstance(cache)) {
            ReflectionUtils.invokeMethod(ClassUtils.getMethod(type, "evictAllRegions"), cache);
        }
    }

    private static boolean hasKit(TestContext test) {
        return TestContextAnnotationUtils.hasAnnotation(test.getTestClass(), InProcessLeasehold.class)
                && test.hasApplicationContext();
    }
}
