package leasehold.spring;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import leasehold.internal.job.Application;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/** Finds a {@link LeasedJob} by its name, for the release and the Sender that follow it. */
final class DeclaredJobs {
    private final ConfigurableListableBeanFactory beans;
    private final Map<String, List<Application.Job>> byName = new ConcurrentHashMap<>();

    DeclaredJobs(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    /** Null unless exactly one method has that constant name, and that kind if one is given. */
    Application.Job find(String kind, String name) {
        if (!byName.containsKey(name)) { // not computeIfAbsent, because the search may create beans
            byName.put(name, search(name));
        }
        List<Application.Job> found =
                byName.get(name).stream().filter(job -> kind == null || kind.equals(job.kind())).toList();
        return found.size() == 1 ? found.get(0) : null;
    }

    private List<Application.Job> search(String name) {
        return Stream.of(beans.getBeanNamesForType(Object.class, true, false))
                .map(bean -> AutoProxyUtils.determineTargetClass(beans, bean))
                .flatMap(type -> AnnotatedMethods.find(type, LeasedJob.class).keySet().stream()).distinct()
                .map(method -> new JobAttributes(beans, method)).filter(job -> job.isSealedJob(name))
                .map(JobAttributes::outline).toList();
    }
}
