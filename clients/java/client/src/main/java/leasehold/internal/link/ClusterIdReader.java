package leasehold.internal.link;

import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.common.ClusterResource;
import org.apache.kafka.common.ClusterResourceListener;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A consumer tells the id of its cluster only to plug-ins such as this deserializer. Kafka creates it by its name. */
public final class ClusterIdReader extends ByteArrayDeserializer implements ClusterResourceListener {
    /** This property of the consumer holds the function that gets the id. */
    static final String RECEIVER = "leasehold.cluster.id.receiver";

    private Consumer<String> receiver;

    @Override
    @SuppressWarnings("unchecked")
    public void configure(Map<String, ?> properties, boolean isKey) {
        receiver = (Consumer<String>) properties.get(RECEIVER);
    }

    @Override
    public void onUpdate(ClusterResource cluster) {
        receiver.accept(cluster.clusterId());
    }
}
