package leasehold.spring;

import java.lang.reflect.Method;
import java.util.List;
import leasehold.Lease;
import leasehold.LeaseScope;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.util.ClassUtils;

/** The call of an annotated method on this thread, by which the method's own transaction is recognized. */
final class AnnotatedCall implements AutoCloseable {
    private static final ThreadLocal<AnnotatedCall> CURRENT = new ThreadLocal<>();

    private final AnnotatedCall outer = CURRENT.get();
    private final Lease lease;
    private final String transactionName;
    private final Leased leased;

    /** The call belongs to the thread's innermost lease. */
    AnnotatedCall(Method method, Class<?> targetClass) {
        List<Lease> leases = LeaseScope.leases();
        lease = leases.get(leases.size() - 1);
        transactionName = ClassUtils.getQualifiedMethodName(method, ClassUtils.getUserClass(targetClass));
        leased = AnnotatedElementUtils.findMergedAnnotation(method, Leased.class);
        CURRENT.set(this);
    }

    static boolean isOf(Lease lease, String transactionName) {
        AnnotatedCall call = CURRENT.get();
        return call != null && call.lease == lease && call.transactionName.equals(transactionName);
    }

    /** Whether the thread's call is of a {@link Leased} method that does not declare itself transactional. */
    static boolean isUndeclaredRun() {
        Leased leased = CURRENT.get().leased;
        return leased != null && !leased.transactional();
    }

    @Override
    public void close() {
        CURRENT.set(outer);
    }
}
