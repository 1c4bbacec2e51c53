package leasehold.spring;

import jakarta.persistence.EntityManagerFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;
import leasehold.Deleter;
import leasehold.Handler;
import leasehold.Leasehold;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;

/** Finds the {@link StoredFile} attributes of each persistence unit, follows their changes, and checks their keys. */
final class StoredFiles implements ItemHandlers.Deleters, SmartInitializingSingleton {
    private record Kind(DataSource database, Map<String, FileColumn> columns) {}

    private final ConfigurableListableBeanFactory beans;
    private final Leasehold client;
    private final Map<String, Kind> kinds = new HashMap<>();

    StoredFiles(ConfigurableListableBeanFactory beans, Leasehold client) {
        this.beans = beans;
        this.client = client;
    }

    @Override
    public void afterSingletonsInstantiated() {
        for (EntityManagerFactory unit : beans.getBeansOfType(EntityManagerFactory.class).values()) {
            if (unit instanceof EntityManagerFactoryInfo info
                    && info.getNativeEntityManagerFactory() instanceof SessionFactoryImplementor hibernate) {
                follow(hibernate, info.getDataSource());
            }
        }
    }

    @Override
    public Deleter of(String name, Handler<String, Exception> delete) {
        Kind kind = kinds.get(name);
        return kind == null ? null : new Deleter((connection, keys) -> {
            List<String> found = new ArrayList<>();
            for (FileColumn column : kind.columns.values()) {
                found.addAll(column.findAmong(connection, keys));
            }
            return found;
        }, delete).database(kind.database);
    }

    private void follow(SessionFactoryImplementor hibernate, DataSource database) {
        Map<String, List<FileColumn>> byEntity = new HashMap<>();
        hibernate.getMappingMetamodel().forEachEntityDescriptor(entity -> {
            for (FileColumn column : FileColumn.allOf(entity, beans::resolveEmbeddedValue)) {
                byEntity.computeIfAbsent(entity.getEntityName(), any -> new ArrayList<>()).add(column);
                Kind kind = kinds.computeIfAbsent(column.kind(), any -> new Kind(database, new HashMap<>()));
                if (kind.database != database) {
                    throw new IllegalStateException("@StoredFile has the kind " + column.kind() + " in two databases, "
                            + "but a worker checks only one: give " + entity.getEntityName() + " another kind");
                }
                kind.columns.put(column.table() + "." + column.column(), column);
            }
        });
        if (!byEntity.isEmpty()) {
            new FileChanges(client, byEntity).listenTo(hibernate.getEventEngine().getListenerRegistry());
        }
    }
}
