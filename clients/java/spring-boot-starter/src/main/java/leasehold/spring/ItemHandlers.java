package leasehold.spring;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import leasehold.Batch;
import leasehold.Deleter;
import leasehold.Handler;
import leasehold.Item;
import leasehold.Leasehold;
import leasehold.Sender;
import leasehold.Worker;
import leasehold.WorkerBuilder;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.context.SmartLifecycle;
import org.springframework.util.ReflectionUtils;

/** Starts a worker for each {@link ItemHandler}, and drains them before the context destroys its beans. */
final class ItemHandlers implements SmartLifecycle {
    interface Deleters {
        /** Null if no {@link StoredFile} has the kind. */
        Deleter of(String kind, Handler<String, Exception> delete);

        /** Starts a worker for each {@link FileKind} that has a store. */
        default Collection<Worker> startOwn() {
            return List.of();
        }
    }

    private final ConfigurableListableBeanFactory beans;
    private final Leasehold client;
    private final LeaseholdProperties properties;
    private final List<Worker> workers = new CopyOnWriteArrayList<>();
    private Thread keepAlive;

    ItemHandlers(ConfigurableListableBeanFactory beans, Leasehold client, LeaseholdProperties properties) {
        this.beans = beans;
        this.client = client;
        this.properties = properties;
    }

    @Override
    public boolean isAutoStartup() {
        return properties.workersEnabled() && client.isEnabled();
    }

    @Override
    public boolean isRunning() {
        return !workers.isEmpty();
    }

    @Override
    public void start() {
        for (String name : beans.getBeanNamesForType(Object.class, false, false)) {
            AnnotatedMethods.find(AutoProxyUtils.determineTargetClass(beans, name), ItemHandler.class)
                    .forEach((method, options) -> workers.add(start(beans.getBean(name), method, options)));
        }
        beans.getBeanProvider(Deleters.class).ifAvailable(deleters -> workers.addAll(deleters.startOwn()));
        // Workers have daemon threads, so an application without a web server would exit.
        keepAlive = new Thread(() -> {
            while (isRunning()) {
                LockSupport.park();
            }
        }, "leasehold-keep-alive");
        keepAlive.start();
    }

    @Override
    public void stop() {
        long until = System.nanoTime() + properties.drainTimeout().toNanos();
        workers.forEach(Worker::stopClaiming);
        workers.forEach(worker -> worker.close(Duration.ofNanos(until - System.nanoTime())));
        workers.clear();
        LockSupport.unpark(keepAlive);
    }

    private Worker start(Object bean, Method declared, ItemHandler options) {
        Method method = AopUtils.selectInvocableMethod(declared, bean.getClass());
        ReflectionUtils.makeAccessible(method);
        String kind = beans.resolveEmbeddedValue(options.kind());
        WorkerBuilder worker = client.worker(kind)
                .concurrency(Integer.parseInt(beans.resolveEmbeddedValue(options.concurrency())))
                .ttl(DurationStyle.detectAndParse(beans.resolveEmbeddedValue(options.ttl())))
                .timeout(DurationStyle.detectAndParse(beans.resolveEmbeddedValue(options.timeout())));
        String prefetch = beans.resolveEmbeddedValue(options.prefetch());
        if (!prefetch.isEmpty()) {
            worker.prefetch(Integer.parseInt(prefetch));
        }
        if (method.getParameterCount() == 0 && method.getReturnType() == Sender.class) {
            Sender sender = (Sender) ReflectionUtils.invokeMethod(method, bean);
            return worker.start(Objects.requireNonNull(sender, "the Sender of " + declared).followingJob());
        }
        Class<?> work = method.getParameterCount() == 1 ? method.getParameterTypes()[0] : null;
        if (work == String.class && method.getReturnType() == void.class) {
            Deleter deleter = beans.getBeanProvider(Deleters.class).getIfAvailable(() -> (any, delete) -> null)
                    .of(kind, key -> deleteWith(bean, method, key));
            if (deleter == null) {
                throw new IllegalStateException("@ItemHandler needs a void method with an Item or a Batch, or for a "
                        + "String an entity with @StoredFile(kind = \"" + kind + "\"): " + declared);
            }
            return worker.startBatches(deleter);
        }
        if (work != Item.class && work != Batch.class || method.getReturnType() != void.class) {
            throw new IllegalStateException("@ItemHandler needs a void method with an Item or a Batch, or one without "
                    + "parameters that returns a Sender: " + declared);
        }
        return work == Item.class
                ? worker.start(item -> invoke(bean, method, item))
                : worker.startBatches(batch -> invoke(bean, method, batch));
    }

    /** Not an AnnotatedCall, because the method's transaction is only a part of a bundle's work. */
    private static void deleteWith(Object bean, Method method, String key) throws Exception {
        try {
            method.invoke(bean, key);
        } catch (InvocationTargetException wrapped) {
            ReflectionUtils.rethrowException(wrapped.getCause());
        }
    }

    private static void invoke(Object bean, Method method, Object work) throws Exception {
        var call = new AnnotatedCall(method, AopUtils.getTargetClass(bean));
        try (call) {
            method.invoke(bean, work);
        } catch (InvocationTargetException wrapped) {
            ReflectionUtils.rethrowException(wrapped.getCause());
        }
    }
}
