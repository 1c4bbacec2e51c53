package leasehold.internal.backend;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import leasehold.LeaseException;
import leasehold.internal.link.Command;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import org.apache.kafka.clients.consumer.KafkaConsumer;

/** The backend of a machine without Leasehold. It opens no connection, and fails each command at once. */
public record DisabledBackend(String topicPrefix) implements Backend {
    public static final String SETTING = "leasehold.enabled=false";

    @Override
    public boolean isEnabled() {
        return false;
    }

    @Override
    public Channel connect(String holder) {
        return new NoChannel();
    }

    @Override
    public KafkaConsumer<String, byte[]> consumer(String reset) {
        throw refusal();
    }

    @Override
    public void probe() {
        throw refusal();
    }

    private static LeaseException refusal() {
        return new LeaseException(Messages.DISABLED.of(SETTING));
    }

    private static final class NoChannel implements Channel {
        @Override
        public void send(Command command, Consumer<Exception> delivered) {
            delivered.accept(refusal());
        }

        @Override
        public boolean isFollowing(String topic, String subject) {
            return false;
        }

        @Override
        public void follow(String topic, String subject) {
            throw refusal();
        }

        @Override
        public void dropIdle(Set<String> awaited) {}

        @Override
        public List<JsonNode> poll(Supplier<Set<String>> awaited) {
            LockSupport.parkNanos(Duration.ofMillis(Link.RETRY_MS).toNanos());
            return List.of();
        }

        @Override
        public void stopReading() {}

        @Override
        public void stopSending() {}
    }
}
