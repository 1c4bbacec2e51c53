package leasehold.spring;

import java.util.List;
import java.util.function.Function;
import org.springframework.batch.item.Chunk;
import org.springframework.batch.item.ItemWriter;

/**
 * Gives a Spring Batch step under a {@link LeasedJob} a position, which commits with its items. A later attempt reads
 * the items again, and passes on only those that were not written. Wrap a writer to the database, not one to a file.
 *
 * <p>This class is for Spring Batch 5. On Spring Batch 6, use {@link LeasedWriter6}.
 *
 * @param key identifies an item by its text, such as the id of its contract
 */
public record LeasedWriter<T>(Function<T, ?> key, ItemWriter<T> writer) implements ItemWriter<T> {
    @Override
    public void write(Chunk<? extends T> chunk) throws Exception {
        StepOutput.write(List.<T>copyOf(chunk.getItems()), key, items -> writer.write(new Chunk<>(items)));
    }
}
