package leasehold.spring;

import leasehold.TestLeasehold;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.support.AbstractTestExecutionListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Notes the transaction of a {@code @Transactional} test, and resets the kit after each test. */
final class KitListener extends AbstractTestExecutionListener implements TestLeasehold.Transactions {
    private static final ThreadLocal<String> TEST_TRANSACTION = new ThreadLocal<>();

    @Override
    public void beforeTestMethod(TestContext test) {
        TEST_TRANSACTION.set(TransactionSynchronizationManager.getCurrentTransactionName());
    }

    @Override
    public void afterTestMethod(TestContext test) {
        TEST_TRANSACTION.remove();
        if (TestContextAnnotationUtils.hasAnnotation(test.getTestClass(), InProcessLeasehold.class)
                && test.hasApplicationContext()) {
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
        if (isTests() || !SpringTransactions.LISTENER.isOpen(null)) {
            action.run();
            return;
        }
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCommit() {
                action.run();
            }
        });
    }
}
