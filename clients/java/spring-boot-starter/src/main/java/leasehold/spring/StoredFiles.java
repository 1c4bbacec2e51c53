package leasehold.spring;

import jakarta.persistence.EntityManagerFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.sql.DataSource;
import leasehold.Deleter;
import leasehold.FileColumns;
import leasehold.Handler;
import leasehold.Leasehold;
import leasehold.Worker;
import leasehold.internal.files.Column;
import leasehold.internal.text.Messages;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.env.Environment;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;

/** Finds the {@link StoredFile} attributes of each persistence unit, follows their changes, and checks their keys. */
final class StoredFiles implements ItemHandlers.Deleters, SmartInitializingSingleton {
    private record Kind(DataSource database, Map<String, FileColumn> columns) {
        Duration longestDelay() {
            return columns.values().stream().map(FileColumn::delay).max(Comparator.naturalOrder()).orElseThrow();
        }
    }

    private final ConfigurableListableBeanFactory beans;
    private final Leasehold client;
    private final Map<String, Kind> kinds = new HashMap<>();
    private final Map<String, FileKind> settings = new HashMap<>();

    StoredFiles(ConfigurableListableBeanFactory beans, Leasehold client) {
        this.beans = beans;
        this.client = client;
    }

    @Override
    public void afterSingletonsInstantiated() {
        for (FileKind kind : beans.getBeansOfType(FileKind.class).values()) {
            require(settings.put(kind.name, kind) == null, "two FileKind beans have the name " + kind.name);
        }
        for (EntityManagerFactory unit : beans.getBeansOfType(EntityManagerFactory.class).values()) {
            if (unit instanceof EntityManagerFactoryInfo info
                    && info.getNativeEntityManagerFactory() instanceof SessionFactoryImplementor hibernate) {
                follow(hibernate, info.getDataSource());
            }
        }
        settings.forEach((name, options) -> {
            require(kinds.containsKey(name),
                    "the FileKind " + name + " needs an entity with @StoredFile(kind = \"" + name + "\")");
            options.queue = new FileQueue(new FileKeys(client, Map.of(name, options)), kinds.get(name).database, name,
                    kinds.get(name).longestDelay());
        });
        runIfAsked(new FileCommand(beans.getBean(Environment.class)));
    }

    private void runIfAsked(FileCommand command) {
        if (command.isAsked()) {
            require(settingsOf(command.kind()).store != null,
                    "leasehold.files.command needs a FileKind bean with a store, for the kind " + command.kind());
            command.runAndHalt(client, deleterOf(settingsOf(command.kind()), null),
                    kinds.get(command.kind()).longestDelay());
        }
    }

    @Override
    public Deleter of(String name, Handler<String, Exception> delete) {
        require(settingsOf(name).store == null, "the FileKind " + name + " has a store and runs its own worker: "
                + "remove the @ItemHandler, or pass it to FileKind.after");
        if (!kinds.containsKey(name)) {
            return null;
        }
        String bean = "the bean new FileKind(\"" + name + "\").withoutQuarantine()";
        require(settingsOf(name).quarantine == null, Messages.QUARANTINE_NEEDS_STORE.of(bean));
        return deleterOf(settingsOf(name), delete);
    }

    @Override
    public Collection<Worker> startOwn() {
        return settings.values().stream().filter(kind -> kind.store != null)
                .map(this::start).toList();
    }

    private Worker start(FileKind kind) {
        return client.worker(kind.name).concurrency(kind.concurrency).startBatches(deleterOf(kind, null));
    }

    private FileKind settingsOf(String name) {
        return settings.containsKey(name) ? settings.get(name) : new FileKind(name);
    }

    private Deleter deleterOf(FileKind options, Handler<String, Exception> delete) {
        Kind kind = kinds.get(options.name);
        FileColumns columns = options.columns;
        for (FileColumn marked : kind.columns.values()) {
            columns = columns.with(new Column(marked.table(), marked.column(), false, options.key));
        }
        for (String held : options.held) {
            columns = columns.with(Column.named(held, false, options.key));
        }
        Deleter deleter = options.store == null ? new Deleter(columns, delete) : new Deleter(columns, options.store);
        deleter = deleter.database(kind.database).after(options.after);
        return options.quarantine == null ? deleter.withoutQuarantine() : deleter.quarantine(options.quarantine);
    }

    private void follow(SessionFactoryImplementor hibernate, DataSource database) {
        Map<String, List<FileColumn>> byOwner = new HashMap<>();
        hibernate.getMappingMetamodel().forEachEntityDescriptor(entity -> {
            for (FileColumn column : FileColumn.allOf(entity, beans::resolveEmbeddedValue)) {
                String owner = column.role() != null ? column.role() : entity.getEntityName();
                byOwner.computeIfAbsent(owner, any -> new ArrayList<>()).add(column);
                Kind kind = kinds.computeIfAbsent(column.kind(), any -> new Kind(database, new TreeMap<>()));
                require(kind.database == database, "@StoredFile has the kind " + column.kind() + " in two databases, "
                        + "but a worker checks only one: give " + entity.getEntityName() + " another kind");
                kind.columns.put(column.table() + "." + column.column(), column);
            }
        });
        if (!byOwner.isEmpty()) {
            new FileChanges(new FileKeys(client, Map.copyOf(settings)), byOwner)
                    .listenTo(hibernate.getEventEngine().getListenerRegistry());
        }
    }

    private static void require(boolean condition, String otherwise) {
        if (!condition) {
            throw new IllegalStateException(otherwise);
        }
    }
}
