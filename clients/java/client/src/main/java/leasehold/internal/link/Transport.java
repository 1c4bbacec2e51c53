package leasehold.internal.link;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.KafkaConsumer;

/** The way to the coordinator: Kafka or, in the test kit, this process. */
public interface Transport {
    /** One holder's way to the coordinator. {@link KafkaChannel} describes the methods that read. */
    interface Channel {
        /** Does not block. The callback gets null once the command is on its way, or else the error. */
        void send(Command command, Consumer<Exception> delivered);

        boolean isFollowing(String topic, String subject);

        void follow(String topic, String subject);

        void dropIdle(Set<String> awaited);

        List<JsonNode> poll(Supplier<Set<String>> awaited);

        default void wake() {}

        /** The link is closed, so the present poll need not wait any longer. */
        default void beforeClose() {}

        /** Called on the thread that polls. */
        void stopReading();

        void stopSending();
    }

    default boolean isEnabled() {
        return true;
    }

    String topicPrefix();

    /** Returns a text that no two installations of Leasehold share. */
    default String installation() {
        return topicPrefix();
    }

    Channel connect(String holder);

    /** The argument is its auto.offset.reset. */
    KafkaConsumer<String, byte[]> consumer(String reset);

    /** Throws LeaseException if it cannot be reached. */
    default void probe() {}

    default void close() {}

    /** A lease is now renewed. The action takes it from its holder. */
    default void follow(JsonNode grant, Runnable lose) {}
}
