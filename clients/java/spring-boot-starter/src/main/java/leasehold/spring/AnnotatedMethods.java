package leasehold.spring;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.scheduling.annotation.Async;

/** Finds annotated methods, and refuses those whose work would escape the lease. */
final class AnnotatedMethods {
    private AnnotatedMethods() {}

    static <A extends Annotation> Map<Method, A> find(Class<?> type, Class<A> annotation) {
        if (type == null || !AnnotationUtils.isCandidateClass(type, annotation)) {
            return Map.of();
        }
        MethodIntrospector.MetadataLookup<A> lookup =
                method -> AnnotatedElementUtils.findMergedAnnotation(method, annotation);
        Map<Method, A> found = MethodIntrospector.selectMethods(type, lookup);
        for (Method method : found.keySet()) {
            Class<?> result = method.getReturnType();
            if ((method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL)) != 0
                    || Future.class.isAssignableFrom(result) || CompletionStage.class.isAssignableFrom(result)
                    || ReactiveAdapterRegistry.getSharedInstance().getAdapter(result) != null
                    || AnnotatedElementUtils.hasAnnotation(method, Async.class)
                    || AnnotatedElementUtils.hasAnnotation(type, Async.class)) {
                throw new IllegalStateException("@" + annotation.getSimpleName()
                        + " needs a method that is not private, static, final or asynchronous: " + method);
            }
        }
        return found;
    }
}
