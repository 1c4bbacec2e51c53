package leasehold.internal.link;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.job.ChunkEnd;
import leasehold.internal.job.Table;
import leasehold.internal.job.Transactions;
import org.apache.kafka.clients.consumer.KafkaConsumer;

/** What a client talks to: Kafka or, in the test kit, a coordinator and a gate in this process. */
public interface Backend {
    /** One holder's way to the coordinator. {@link KafkaChannel} describes the methods that read. */
    interface Channel {
        /** Does not block. The callback gets null once the command is on its way, or else the error. */
        void send(Command command, Consumer<Exception> delivered);

        boolean isFollowing(String topic, String subject);

        void follow(String topic, String subject);

        void dropIdle(Set<String> awaited);

        List<JsonNode> poll(Supplier<Set<String>> awaited);

        default void wake() {}

        /** Called on the thread that polls. */
        void stopReading();

        void stopSending();
    }

    String topicPrefix();

    Channel connect(String holder);

    /** The argument is its auto.offset.reset. */
    KafkaConsumer<String, byte[]> consumer(String reset);

    /** Throws LeaseException if it cannot be reached. */
    default void probe() {}

    default void close() {}

    /** If so, the database has no guard or gate, and the methods below matter. */
    default boolean isInProcess() {
        return false;
    }

    /** A lease is now renewed. The action takes it from its holder. */
    default void follow(JsonNode grant, Runnable lose) {}

    /** Whether the gate admits each pass. The predicate knows those of the holder's open transactions. */
    default Boolean[] admit(JsonNode grant, List<Pass> passes, Predicate<Pass> isPending) {
        throw new UnsupportedOperationException();
    }

    /** Leased work may write on this connection. */
    default void beforeWrite(Connection connection) throws SQLException {}

    default void committed(Set<Pass> passes) {}

    /** Throws as the database would for an invalid request. */
    default void checkRequest(String name, JsonNode data) throws SQLException {}

    /** Runs the action when the thread's transaction has committed. */
    default void afterCommit(Runnable action) {
        throw new UnsupportedOperationException();
    }

    default OutboxTable outboxTable() {
        return new OutboxTable();
    }

    default Table jobTable() {
        return new Table();
    }

    /** The time that decides which periods are due. */
    default Instant now(Clock clients) {
        return clients.instant();
    }

    /** Stands for the guarded rows of a job's run. */
    default String basisOf(JsonNode grant) {
        return "";
    }

    /** The job's run has no chunk, because it begins or has discarded its output. */
    default void beforeFirstChunk(String run, Transactions database) {}

    default void beforeCommit(ChunkEnd chunk) {}

    /** A chunk of the job's run has committed. */
    default void afterChunk(String run) {}

    /** Whether the thread's transaction is one that a test began, and will roll back. */
    default boolean isInTestTransaction() {
        return false;
    }
}
