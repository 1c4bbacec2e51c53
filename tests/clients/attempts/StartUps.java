package payouts;

import jakarta.annotation.PostConstruct;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.Leasehold;
import leasehold.spring.CurrentRun;
import leasehold.spring.Leased;
import leasehold.spring.LeaseholdAutoConfiguration;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.PriorityOrdered;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

/** The step start_up:CLASS, which starts a context with that bean, and calls it if it is a Consumer. */
public final class StartUps {
    private static final String KIND = "settlement";
    private static final String NAME = "#{#name}";

    private StartUps() {}

    @SuppressWarnings("unchecked")
    static void run(String bean, String name, Leasehold client) throws Exception {
        Class<?> type = Class.forName(bean.contains(".") ? bean : StartUps.class.getName() + "$" + bean);
        try (var beans = new AnnotationConfigApplicationContext()) {
            beans.getBeanFactory().registerSingleton("client", client);
            beans.register(LeaseholdAutoConfiguration.class);
            beans.registerBean("subject", type);
            Stream.of(type.getClasses()).forEach(beans::register);
            beans.refresh();
            ((Consumer<String>) beans.getBean("subject")).accept(name);
        } catch (RuntimeException error) {
            throw (Exception) NestedExceptionUtils.getMostSpecificCause(error);
        }
    }

    public static class InjectedSelf implements Consumer<String> {
        @Autowired InjectedSelf self;

        @Override
        public void accept(String name) {
            self.bill(name);
        }

        @Leased(kind = KIND, name = NAME)
        public void bill(String name) {
            CurrentRun.get();
        }
    }

    /** Another post-processor has made the early proxy. */
    public static class TransactionalSelf implements Consumer<String> {
        @Autowired TransactionalSelf self;

        @EnableTransactionManagement(proxyTargetClass = true)
        public static class Transactions {}

        @Override
        public void accept(String name) {
            List.of(name).forEach(self::bill);
        }

        @Transactional
        public void other() {}

        @Leased(kind = KIND, name = NAME)
        public void bill(String name) {
            helper(name);
        }

        private void helper(String name) {
            if (name.isEmpty()) {
                bill("recursion is under the caller's lease");
            }
        }
    }

    public static class LazySelf implements Consumer<String> {
        @Autowired @Lazy LazySelf self;

        @Override
        public void accept(String name) {
            self.bill(name);
        }

        @Leased(kind = KIND, name = NAME)
        public List<String> bill(String name) {
            return List.of(CurrentRun.get().name());
        }
    }

    public static class ScheduledSelf {
        @Autowired ScheduledSelf self;

        @Scheduled(cron = Scheduled.CRON_DISABLED)
        @Leased(kind = KIND)
        public void bill() {}
    }

    public static class ThroughThis {
        public void all() {
            each();
        }

        private void each() {
            List.of("a").forEach(name -> bill(name));
        }

        @Leased(kind = KIND, name = NAME)
        public void bill(String name) {}
    }

    public static class ByReference {
        public void all() {
            List.of("a").forEach(this::bill);
        }

        @Leased(kind = KIND, name = NAME)
        public void bill(String name) {}
    }

    public static class TooEarly {
        public static class Eager implements BeanPostProcessor, BeanFactoryAware, PriorityOrdered {
            @Override
            public void setBeanFactory(BeanFactory beans) {
                beans.getBean("subject");
            }

            @Override
            public int getOrder() {
                return 0;
            }
        }

        @Leased(kind = KIND)
        public void bill() {}
    }

    public static class Initializer {
        @PostConstruct
        @Leased(kind = KIND)
        public void bill() {}
    }

    public static class ReturnsStream {
        @Leased(kind = KIND)
        public IntStream bill() {
            return IntStream.of(1);
        }
    }

    public static class ReturnsCallable {
        @Leased(kind = KIND)
        public Callable<String> bill() {
            return () -> "";
        }
    }

    public static class ReturnsSupplier {
        @Leased(kind = KIND)
        public Supplier<String> bill() {
            return () -> "";
        }
    }

    public static class ReturnsWrappedStream {
        @Leased(kind = KIND)
        public Optional<Stream<String>> bill() {
            return Optional.empty();
        }
    }
}
