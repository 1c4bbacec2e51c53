package leasehold.spring;

import java.util.List;
import leasehold.Run;
import leasehold.RunBuilder;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Starts a run that sees no entity as it was before the grant. With open-in-view, a request keeps its entities between
 * transactions. They are reloaded in place: detaching them would drop the changes that are made to them later.
 */
final class FreshStart {
    private static final boolean HAS_HIBERNATE = SpringTransactions.isPresent("org.hibernate.Session")
            && SpringTransactions.isPresent("org.springframework.orm.jpa.EntityManagerHolder");

    private FreshStart() {}

    static Run of(RunBuilder options) {
        return HAS_HIBERNATE ? Sessions.start(options) : options.start();
    }

    static boolean hasUnsavedChanges() {
        return HAS_HIBERNATE && Sessions.isDirty();
    }

    /** After a rollback to a savepoint, which JPA does not notice. */
    static void forgetEntities() {
        if (HAS_HIBERNATE) {
            Sessions.clear();
        }
    }

    /** Loaded only if the application has the optional libraries. */
    private static final class Sessions {
        static List<SessionImplementor> open() {
            return TransactionSynchronizationManager.getResourceMap().values().stream()
                    .filter(EntityManagerHolder.class::isInstance).map(EntityManagerHolder.class::cast)
                    .map(holder -> holder.getEntityManager().unwrap(SessionImplementor.class)).distinct().toList();
        }

        static void clear() {
            open().forEach(SessionImplementor::clear);
        }

        static boolean isDirty() {
            return open().stream().anyMatch(SessionImplementor::isDirty);
        }

        static Run start(RunBuilder options) {
            if (isDirty()) {
                throw new IllegalStateException("cannot start a run while the open EntityManager has unsaved changes: "
                        + "save them first, or make them inside the run");
            }
            Run run = options.start();
            try {
                open().forEach(session -> reload(session, run));
            } catch (RuntimeException error) {
                run.complete(error);
                throw error;
            }
            return run;
        }

        private static void reload(SessionImplementor session, Run run) {
            for (var entity : session.getPersistenceContext().reentrantSafeEntityEntries()) {
                run.check();
                session.refresh(entity.getKey());
            }
        }
    }
}
