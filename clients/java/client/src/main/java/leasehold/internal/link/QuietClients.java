package leasehold.internal.link;

import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.clients.ApiVersions;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;

/**
 * Kafka's public constructors log every setting, in more than 100 lines. Raising the level of their loggers would also
 * silence the application's own Kafka clients, so this uses the constructors behind them.
 */
final class QuietClients {
    private QuietClients() {}

    static KafkaProducer<String, byte[]> producer(Map<String, Object> properties) {
        var all = new HashMap<>(properties);
        all.putAll(Map.of("key.serializer", StringSerializer.class, "value.serializer", ByteArraySerializer.class));
        KafkaProducer<String, byte[]> quiet = create(KafkaProducer.class, ProducerConfig.class, Serializer.class, all);
        return quiet != null ? quiet : new KafkaProducer<>(all);
    }

    static KafkaConsumer<String, byte[]> consumer(Map<String, Object> properties,
            Class<? extends ByteArrayDeserializer> values) {
        var all = new HashMap<>(properties);
        all.putAll(Map.of("key.deserializer", StringDeserializer.class, "value.deserializer", values));
        KafkaConsumer<String, byte[]> quiet =
                create(KafkaConsumer.class, ConsumerConfig.class, Deserializer.class, all);
        return quiet != null ? quiet : new KafkaConsumer<>(all);
    }

    /** Null if the settings should be logged, or this version of Kafka has no such constructors. */
    @SuppressWarnings("unchecked")
    private static <T> T create(Class<?> client, Class<?> config, Class<?> codec, Map<String, Object> properties) {
        if (Link.LOG.isDebugEnabled()) {
            return null;
        }
        try {
            Constructor<?> ofConfig = config.getDeclaredConstructor(Map.class, boolean.class);
            Constructor<?> ofClient = Stream.of(client.getDeclaredConstructors())
                    .filter(one -> one.getParameterCount() >= 3
                            && List.of(one.getParameterTypes()).subList(0, 3).equals(List.of(config, codec, codec)))
                    .findFirst().orElseThrow(NoSuchMethodException::new);
            if (!ofConfig.trySetAccessible() || !ofClient.trySetAccessible()) {
                throw new IllegalAccessException(client.getName());
            }
            Object[] arguments = Stream.of(ofClient.getParameterTypes()).map(QuietClients::defaultOf).toArray();
            arguments[0] = ofConfig.newInstance(properties, false);
            return (T) ofClient.newInstance(arguments);
        } catch (InvocationTargetException thrown) {
            return null; // if a setting is wrong, the public constructor throws the same
        } catch (ReflectiveOperationException | IllegalArgumentException | LinkageError unknown) {
            Link.LOG.info("cannot keep Kafka's client from logging its settings in this version; "
                    + "to hide them, set the logger {} to WARN", AbstractConfig.class.getName());
            return null;
        }
    }

    /** What the public constructors pass. */
    private static Object defaultOf(Class<?> type) {
        return type == Time.class ? Time.SYSTEM : type == ApiVersions.class ? new ApiVersions() : null;
    }
}
