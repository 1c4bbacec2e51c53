package leasehold.spring;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.stream.Stream;
import leasehold.Leasehold;
import leasehold.Outbox;
import leasehold.TooLateException;
import leasehold.internal.jdbc.OutboxTable;
import org.hibernate.Session;
import org.hibernate.SharedSessionContract;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.AutoFlushEvent;
import org.hibernate.event.spi.AutoFlushEventListener;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.FlushEvent;
import org.hibernate.event.spi.FlushEventListener;
import org.hibernate.event.spi.PostDeleteEvent;
import org.hibernate.event.spi.PostDeleteEventListener;
import org.hibernate.event.spi.PostInsertEvent;
import org.hibernate.event.spi.PostInsertEventListener;
import org.hibernate.event.spi.PostUpdateEvent;
import org.hibernate.event.spi.PostUpdateEventListener;
import org.hibernate.persister.entity.EntityPersister;
import org.springframework.util.ReflectionUtils;

/**
 * Tells the outbox of each key that an entity gains or loses, in Hibernate's transaction. Lost keys wait for the end
 * of the flush, so that a cascade takes one statement for thousands.
 */
final class FileChanges implements PostInsertEventListener, PostUpdateEventListener, PostDeleteEventListener,
        FlushEventListener, AutoFlushEventListener {
    private record Target(String kind, Duration delay) {}

    /** The type that an event's getSession returns differs between Hibernate 6 and 7. */
    private static final ClassValue<Method> GET_SESSION = new ClassValue<>() {
        @Override
        protected Method computeValue(Class<?> event) {
            return ReflectionUtils.findMethod(event, "getSession");
        }
    };

    private final Leasehold client;
    private final Map<String, List<FileColumn>> columnsByEntity;
    private final Map<SharedSessionContract, Map<Target, List<String>>> dropped =
            Collections.synchronizedMap(new WeakHashMap<>());

    FileChanges(Leasehold client, Map<String, List<FileColumn>> columnsByEntity) {
        this.client = client;
        this.columnsByEntity = columnsByEntity;
    }

    void listenTo(EventListenerRegistry events) {
        events.appendListeners(EventType.POST_INSERT, this);
        events.appendListeners(EventType.POST_UPDATE, this);
        events.appendListeners(EventType.POST_DELETE, this);
        events.appendListeners(EventType.FLUSH, this);
        events.appendListeners(EventType.AUTO_FLUSH, this);
    }

    @Override
    public void onPostInsert(PostInsertEvent event) {
        change(event, event.getPersister(), null, event.getState());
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
    public void onFlush(FlushEvent event) {
        enqueue(sessionOf(event));
    }

    @Override
    public void onAutoFlush(AutoFlushEvent event) {
        enqueue(sessionOf(event));
    }

    @Override
    public boolean requiresPostCommitHandling(EntityPersister persister) {
        return false;
    }

    /** Null for a StatelessSession of Hibernate 6. */
    private static SharedSessionContract sessionOf(Object event) {
        return (SharedSessionContract) ReflectionUtils.invokeMethod(GET_SESSION.get(event.getClass()), event);
    }

    private void change(Object event, EntityPersister entity, Object[] before, Object[] after) {
        for (FileColumn column : columnsByEntity.getOrDefault(entity.getEntityName(), List.of())) {
            String old = column.keyIn(before);
            String added = column.keyIn(after);
            SharedSessionContract session = sessionOf(event);
            if (session == null || Objects.equals(old, added)) {
                continue;
            }
            if (added != null) {
                reference(session, client.outbox(column.kind()), added, old);
            }
            if (old != null) {
                dropped.computeIfAbsent(session, any -> new HashMap<>())
                        .computeIfAbsent(new Target(column.kind(), column.delay()), any -> new ArrayList<>()).add(old);
            }
            if (!(session instanceof Session)) { // it will never flush
                enqueue(session);
            }
        }
    }

    /** The old key is locked with the new one, or two rows that exchange their files could deadlock. */
    private static void reference(SharedSessionContract session, Outbox outbox, String added, String old) {
        session.doWork(connection -> {
            for (String key : OutboxTable.ordered(Stream.of(added, old).filter(Objects::nonNull).toList())) {
                try {
                    outbox.reference(connection, key);
                } catch (TooLateException late) {
                    if (key.equals(added)) {
                        throw late;
                    }
                }
            }
        });
    }

    private void enqueue(SharedSessionContract session) {
        Map<Target, List<String>> keys = dropped.remove(session);
        if (keys != null) {
            keys.forEach((target, all) -> session.doWork(
                    connection -> client.outbox(target.kind).enqueueAll(connection, all, null, target.delay)));
        }
    }
}
