package leasehold.spring;

import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.springframework.batch.core.listener.StepListenerFactoryBean;
import org.springframework.util.ConcurrentReferenceHashMap;
import org.springframework.util.ReflectionUtils;

/** Batch registers a writer as a listener and a stream by itself, so a wrapper passes those calls on. */
final class WriterListeners {
    private record Identity(Object writer) {
        @Override
        public boolean equals(Object other) {
            return other instanceof Identity one && one.writer == writer;
        }

        @Override
        public int hashCode() {
            return System.identityHashCode(writer);
        }
    }

    private static final Map<Identity, Object> LISTENERS =
            new ConcurrentReferenceHashMap<>(16, ConcurrentReferenceHashMap.ReferenceType.WEAK);

    private WriterListeners() {}

    /** Empty unless the writer has the interface, or one of its annotations. */
    static <L> Optional<L> find(Object writer, Class<L> type) {
        return Optional.of(listenerOf(writer)).filter(type::isInstance)
                .or(() -> Optional.of(writer).filter(type::isInstance)).map(type::cast);
    }

    @SuppressWarnings("unchecked")
    static <L> void tell(Object writer, Class<? super L> type, Consumer<L> call) {
        find(writer, type).ifPresent(listener -> call.accept((L) listener));
    }

    /** Batch registers only one of two equal listeners, so a writer that the user has registered is told once. */
    static boolean standsFor(Object writer, Object other) {
        return writer == other || listenerOf(writer).equals(other);
    }

    /** By name, because the factory's result has another type in Spring Batch 6. */
    private static Object listenerOf(Object writer) {
        return LISTENERS.computeIfAbsent(new Identity(writer), key -> !StepListenerFactoryBean.isListener(writer)
                ? writer
                : ReflectionUtils.invokeMethod(ReflectionUtils.findMethod(StepListenerFactoryBean.class, "getListener",
                        Object.class), null, writer));
    }
}
