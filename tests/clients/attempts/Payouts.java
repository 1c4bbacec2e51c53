package payouts;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import leasehold.Item;
import leasehold.Leasehold;
import leasehold.spring.ItemHandler;
import leasehold.spring.Leased;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/** Pays out with Spring, as the scripts on standard input say. See applications.py. */
@EnableAutoConfiguration
public class Payouts {
    static final ObjectMapper JSON = new ObjectMapper();
    static final Map<String, Handling> ITEMS = new ConcurrentHashMap<>();
    static final Semaphore GO = new Semaphore(0);
    private static final PrintStream OUTPUT = System.out;

    interface Handling {
        void handle(Item item) throws Exception;
    }

    @Entity(name = "payout")
    public static class Payout {
        @Id UUID id = UUID.randomUUID();
        String name;
        int part;
        int rate;
    }

    /** Annotations cannot vary, so there is a method for each set of options that the scripts need. */
    public static class Billing {
        private static final String KIND = "settlement";
        private static final String NAME = "#{#name}";
        private static final String CONTRACT = "contract/#{#name}";

        @Leased(kind = KIND, name = NAME, resources = CONTRACT)
        @Transactional
        public Object own(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = KIND, name = NAME, resources = CONTRACT, ttl = "6s")
        @Transactional
        public Object ownBriefly(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = KIND, name = NAME, resources = CONTRACT, ttl = "6s", timeout = "1ms")
        @Transactional
        public Object ownStalling(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = KIND, name = NAME, database = "dataSource",
                watch = "SELECT rate FROM contract WHERE name IN (#{#names}) AND name = #{#name}")
        @Transactional
        public Object watching(String name, List<String> names, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = KIND, name = NAME, resources = CONTRACT)
        @Transactional(noRollbackFor = IOException.class)
        public Object lenient(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = KIND, name = NAME, resources = CONTRACT)
        public Object leased(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = KIND, name = NAME, resources = CONTRACT, ttl = "6s")
        public Object leasedBriefly(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = KIND, name = NAME, resources = CONTRACT, afresh = true)
        public Object leasedAfresh(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = KIND, name = NAME, resources = CONTRACT, ttl = "6s", transactional = true)
        public Object leasedTransactional(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Transactional(propagation = Propagation.NOT_SUPPORTED)
        public Object outside(Callable<?> work) throws Exception {
            return work.call();
        }

        @Transactional
        public Object tx(Callable<?> work) throws Exception {
            return work.call();
        }

        @Transactional(isolation = Isolation.REPEATABLE_READ)
        public Object repeatable(Callable<?> work) throws Exception {
            return work.call();
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public Object separate(Callable<?> work) throws Exception {
            return work.call();
        }

        @ItemHandler(kind = "delivery", ttl = "9s")
        @Transactional
        public void deliver(Item item) throws Exception {
            ITEMS.get(item.name()).handle(item);
        }
    }

    static void say(String what, ObjectNode fields) {
        OUTPUT.println(fields.put("what", what));
    }

    public static void main(String[] words) throws Exception {
        System.setOut(System.err); // for the log
        var application = new SpringApplicationBuilder(Payouts.class, Billing.class).properties(
                "spring.datasource.url=" + System.getenv("DATABASE"), "spring.datasource.hikari.minimum-idle=2",
                "spring.datasource.hikari.maximum-pool-size=40", "spring.batch.jdbc.initialize-schema=always",
                "spring.data.jpa.repositories.enabled=false", "logging.level.root=WARN",
                "leasehold.answer-timeout=90s");
        if (words[0].equals("jdbc")) {
            application.properties("spring.autoconfigure.exclude=" + Jobs.JPA_CONFIGURATION);
        }
        try (var beans = application.run(Stream.of(words).skip(2).map(word -> "--" + word).toArray(String[]::new))) {
            say("started", JSON.createObjectNode().put("holder", beans.getBean(Leasehold.class).holder()));
            var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            for (String line = input.readLine(); line != null && !line.equals("end"); line = input.readLine()) {
                if (line.equals("go")) {
                    GO.release();
                } else {
                    new Thread(new Call(beans, JSON.readTree(line))).start();
                }
            }
        }
        System.exit(0);
    }
}
