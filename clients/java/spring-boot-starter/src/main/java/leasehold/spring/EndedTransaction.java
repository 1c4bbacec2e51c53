package leasehold.spring;

import java.util.HashMap;
import java.util.Map;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Sets aside a transaction that has ended but is still bound to the thread, as in an after-commit event listener. Work
 * that joined it would never commit.
 */
final class EndedTransaction implements AutoCloseable {
    private final Map<Object, Object> resources = new HashMap<>(TransactionSynchronizationManager.getResourceMap());

    private EndedTransaction() {
        resources.keySet().forEach(TransactionSynchronizationManager::unbindResourceIfPossible);
        TransactionSynchronizationManager.setActualTransactionActive(false);
    }

    /** Null if the thread has no such transaction. */
    static EndedTransaction suspend() {
        return TransactionSynchronizationManager.isActualTransactionActive()
                && !TransactionSynchronizationManager.isSynchronizationActive() ? new EndedTransaction() : null;
    }

    @Override
    public void close() {
        resources.forEach(TransactionSynchronizationManager::bindResource);
        TransactionSynchronizationManager.setActualTransactionActive(true);
    }
}
