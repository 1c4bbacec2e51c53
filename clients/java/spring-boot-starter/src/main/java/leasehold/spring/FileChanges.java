package leasehold.spring;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.hibernate.Session;
import org.hibernate.SharedSessionContract;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.AbstractCollectionEvent;
import org.hibernate.event.spi.AutoFlushEvent;
import org.hibernate.event.spi.AutoFlushEventListener;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.FlushEvent;
import org.hibernate.event.spi.FlushEventListener;
import org.hibernate.event.spi.PostCollectionRecreateEvent;
import org.hibernate.event.spi.PostCollectionRecreateEventListener;
import org.hibernate.event.spi.PostDeleteEvent;
import org.hibernate.event.spi.PostDeleteEventListener;
import org.hibernate.event.spi.PostInsertEvent;
import org.hibernate.event.spi.PostInsertEventListener;
import org.hibernate.event.spi.PostUpdateEvent;
import org.hibernate.event.spi.PostUpdateEventListener;
import org.hibernate.event.spi.PreCollectionRemoveEvent;
import org.hibernate.event.spi.PreCollectionRemoveEventListener;
import org.hibernate.event.spi.PreCollectionUpdateEvent;
import org.hibernate.event.spi.PreCollectionUpdateEventListener;
import org.hibernate.persister.entity.EntityPersister;
import org.springframework.util.ReflectionUtils;

/**
 * Finds each key that an entity gains or loses, in Hibernate's transaction. The keys wait for the end of the flush, so
 * that a cascade takes one statement for thousands.
 */
final class FileChanges implements PostInsertEventListener, PostUpdateEventListener, PostDeleteEventListener,
        PostCollectionRecreateEventListener, PreCollectionUpdateEventListener, PreCollectionRemoveEventListener,
        FlushEventListener, AutoFlushEventListener {
    /** The type that an event's getSession returns differs between Hibernate 6 and 7. */
    private static final ClassValue<Method> GET_SESSION = new ClassValue<>() {
        @Override
        protected Method computeValue(Class<?> event) {
            return ReflectionUtils.findMethod(event, "getSession");
        }
    };

    private final FileKeys keys;
    /** The marked columns, by the name of their entity or the role of their collection. */
    private final Map<String, List<FileColumn>> columns;

    FileChanges(FileKeys keys, Map<String, List<FileColumn>> columns) {
        this.keys = keys;
        this.columns = columns;
    }

    void listenTo(EventListenerRegistry events) {
        events.appendListeners(EventType.POST_INSERT, this);
        events.appendListeners(EventType.POST_UPDATE, this);
        events.appendListeners(EventType.POST_DELETE, this);
        events.appendListeners(EventType.POST_COLLECTION_RECREATE, this);
        events.appendListeners(EventType.PRE_COLLECTION_UPDATE, this);
        events.appendListeners(EventType.PRE_COLLECTION_REMOVE, this);
        events.appendListeners(EventType.FLUSH, this);
        events.appendListeners(EventType.AUTO_FLUSH, this);
    }

    @Override
    public void onPostInsert(PostInsertEvent event) {
        EntityPersister entity = event.getPersister();
        change(event, entity, null, event.getState());
        boolean hasIdentity = entity.getGenerator() != null && entity.getGenerator().generatedOnExecution();
        if (hasIdentity && columns.containsKey(entity.getEntityName())) { // No flush need follow such an insert.
            keys.send(sessionOf(event));
        }
    }

    @Override
    public void onPostUpdate(PostUpdateEvent event) {
        change(event, event.getPersister(), event.getOldState(), event.getState());
    }

    @Override
    public void onPostDelete(PostDeleteEvent event) {
        change(event, event.getPersister(), event.getDeletedState(), null);
    }

    @Override
    public void onPostRecreateCollection(PostCollectionRecreateEvent event) {
        change(event, false, true);
    }

    @Override
    public void onPreUpdateCollection(PreCollectionUpdateEvent event) {
        change(event, true, true);
    }

    @Override
    public void onPreRemoveCollection(PreCollectionRemoveEvent event) {
        change(event, true, false);
    }

    @Override
    public void onFlush(FlushEvent event) {
        keys.send(sessionOf(event));
    }

    @Override
    public void onAutoFlush(AutoFlushEvent event) {
        keys.send(sessionOf(event));
    }

    @Override
    public boolean requiresPostCommitHandling(EntityPersister persister) {
        return false;
    }

    /** Returns null for a StatelessSession of Hibernate 6. */
    private static SharedSessionContract sessionOf(Object event) {
        return (SharedSessionContract) ReflectionUtils.invokeMethod(GET_SESSION.get(event.getClass()), event);
    }

    private void change(Object event, EntityPersister entity, Object[] before, Object[] after) {
        change(event, entity.getEntityName(), listOf(before), listOf(after));
    }

    private static List<Object[]> listOf(Object[] state) {
        return state == null ? List.of() : List.<Object[]>of(state);
    }

    /** A lazy collection is removed unread, so it is loaded first. */
    private void change(AbstractCollectionEvent event, boolean hadRows, boolean hasRows) {
        PersistentCollection<?> collection = event.getCollection();
        if (collection == null || collection.getRole() == null || !columns.containsKey(collection.getRole())) {
            return;
        }
        collection.forceInitialization();
        Collection<?> before = hadRows ? elementsOf(collection.getStoredSnapshot()) : List.of();
        Collection<?> after = hasRows ? elementsOf(collection.getValue()) : List.of();
        change(event, collection.getRole(), before, after);
    }

    private void change(Object event, String owner, Collection<?> before, Collection<?> after) {
        SharedSessionContract session = columns.containsKey(owner) ? sessionOf(event) : null;
        if (session == null) {
            return;
        }
        for (FileColumn column : columns.get(owner)) {
            keys.note(session, column, column.valuesIn(before), column.valuesIn(after));
        }
        if (!(session instanceof Session)) { // A stateless session never flushes.
            keys.send(session);
        }
    }

    /** The snapshot of a set is a map. */
    private static Collection<?> elementsOf(Object elements) {
        if (elements instanceof Map<?, ?> map) {
            return map.values();
        }
        if (elements instanceof Object[] array) {
            return Arrays.asList(array);
        }
        return elements instanceof Collection<?> collection ? collection : List.of();
    }
}
