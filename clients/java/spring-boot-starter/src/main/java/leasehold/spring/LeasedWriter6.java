package leasehold.spring;

import java.util.List;
import java.util.function.Function;
import org.springframework.batch.infrastructure.item.Chunk;
import org.springframework.batch.infrastructure.item.ItemWriter;

/** {@link LeasedWriter} for Spring Batch 6, which has moved the interfaces. */
public record LeasedWriter6<T>(Function<T, ?> key, ItemWriter<T> writer) implements ItemWriter<T> {
    @Override
    public void write(Chunk<? extends T> chunk) throws Exception {
        StepOutput.write(List.<T>copyOf(chunk.getItems()), key, items -> writer.write(new Chunk<>(items)));
    }
}
