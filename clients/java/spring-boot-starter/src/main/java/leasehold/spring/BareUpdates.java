package leasehold.spring;

import java.lang.reflect.UndeclaredThrowableException;
import java.util.List;
import leasehold.Lease;
import leasehold.Transaction;
import leasehold.Transaction.Outcome;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.framework.autoproxy.AbstractBeanFactoryAwareAdvisingPostProcessor;
import org.springframework.aop.support.NameMatchMethodPointcutAdvisor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Gives a transaction to each update of a JdbcTemplate bean that a run makes without one, and verifies the run's rows
 * before it commits. Otherwise a holder that was paused or cancelled would go on writing.
 */
final class BareUpdates extends AbstractBeanFactoryAwareAdvisingPostProcessor {
    private static final long serialVersionUID = 1;

    BareUpdates() {
        var updates = new NameMatchMethodPointcutAdvisor((MethodInterceptor) BareUpdates::update);
        updates.setMappedNames("update", "batchUpdate");
        updates.setClassFilter(JdbcTemplate.class::isAssignableFrom);
        advisor = updates;
        setProxyTargetClass(true);
    }

    private static Object update(MethodInvocation call) throws Throwable {
        List<Lease> runs = TransactionSynchronizationManager.isActualTransactionActive() ? List.of()
                : SpringTransactions.leases().stream().filter(Transaction::verifiesRows).toList();
        if (runs.isEmpty()) {
            return call.proceed();
        }
        var manager = new DataSourceTransactionManager(((JdbcTemplate) call.getThis()).getDataSource());
        List<Transaction> joined = runs.stream().map(run -> new Transaction(run, "JdbcTemplate")).toList();
        Outcome outcome = Outcome.HANDLED; // the caller gets the exception, as it would without a transaction
        try {
            Object result = new TransactionTemplate(manager).execute(status -> verified(call, joined));
            outcome = Outcome.COMMITTED;
            return result;
        } finally {
            for (Transaction transaction : joined) {
                transaction.assumeOutput();
                transaction.end(outcome);
            }
        }
    }

    private static Object verified(MethodInvocation call, List<Transaction> joined) {
        joined.forEach(transaction -> transaction.afterBegin(SpringTransactions::connections));
        try {
            Object result = call.proceed();
            joined.forEach(transaction -> transaction.beforeCommit(SpringTransactions.connections(), true));
            return result;
        } catch (RuntimeException | Error error) {
            throw error;
        } catch (Throwable checked) {
            throw new UndeclaredThrowableException(checked);
        }
    }
}
