package leasehold.spring;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import leasehold.annotation.Nullable;
import org.springframework.batch.core.ChunkListener;
import org.springframework.batch.core.ExitStatus;
import org.springframework.batch.core.ItemProcessListener;
import org.springframework.batch.core.ItemReadListener;
import org.springframework.batch.core.ItemWriteListener;
import org.springframework.batch.core.SkipListener;
import org.springframework.batch.core.StepExecution;
import org.springframework.batch.core.StepExecutionListener;
import org.springframework.batch.core.scope.context.ChunkContext;
import org.springframework.batch.item.Chunk;
import org.springframework.batch.item.ExecutionContext;
import org.springframework.batch.item.ItemStream;
import org.springframework.batch.item.ItemWriter;

/**
 * Gives a Spring Batch step under a {@link LeasedJob} a position, which commits with its items. A later attempt reads
 * the items again, and passes on only those that were not written. It starts over instead if a processor or a listener
 * writes. Wrap a writer to the database, not one to a file. A writer that is a listener or a stream remains one.
 *
 * <p>This class is for Spring Batch 5. On Spring Batch 6, use {@link LeasedWriter6}.
 *
 * @param key identifies an item by its text, such as the id of its contract
 */
public record LeasedWriter<T>(Function<T, ?> key, ItemWriter<T> writer) implements ItemWriter<T>, ItemStream,
        StepExecutionListener, ChunkListener, ItemReadListener<Object>, ItemProcessListener<Object, T>,
        ItemWriteListener<T>, SkipListener<Object, T> {
    @Override
    public void write(Chunk<? extends T> chunk) throws Exception {
        StepOutput.write(List.<T>copyOf(chunk.getItems()), key, items -> writer.write(new Chunk<>(items)));
    }

    /** It also equals its writer, so that Batch does not call that twice if it is registered as well. */
    @Override
    public boolean equals(Object other) {
        return other instanceof LeasedWriter<?> one ? key.equals(one.key) && writer.equals(one.writer)
                : WriterListeners.standsFor(writer, other);
    }

    @Override
    public int hashCode() {
        return writer.hashCode();
    }

    @Override
    public void open(ExecutionContext context) {
        asStream(own -> own.open(context));
    }

    @Override
    public void update(ExecutionContext context) {
        asStream(own -> own.update(context));
    }

    @Override
    public void close() {
        asStream(own -> own.close());
    }

    @Override
    public void beforeStep(StepExecution step) {
        asStepListener(own -> own.beforeStep(step));
    }

    @Override
    public @Nullable ExitStatus afterStep(StepExecution step) {
        return WriterListeners.find(writer, StepExecutionListener.class).map(own -> own.afterStep(step)).orElse(null);
    }

    @Override
    public void beforeChunk(ChunkContext context) {
        asChunkListener(own -> own.beforeChunk(context));
    }

    @Override
    public void afterChunk(ChunkContext context) {
        asChunkListener(own -> own.afterChunk(context));
    }

    @Override
    public void afterChunkError(ChunkContext context) {
        asChunkListener(own -> own.afterChunkError(context));
    }

    @Override
    public void beforeRead() {
        asReadListener(own -> own.beforeRead());
    }

    @Override
    public void afterRead(Object item) {
        asReadListener(own -> own.afterRead(item));
    }

    @Override
    public void onReadError(Exception error) {
        asReadListener(own -> own.onReadError(error));
    }

    @Override
    public void beforeProcess(Object item) {
        asProcessListener(own -> own.beforeProcess(item));
    }

    @Override
    public void afterProcess(Object item, @Nullable T result) {
        asProcessListener(own -> own.afterProcess(item, result));
    }

    @Override
    public void onProcessError(Object item, Exception error) {
        asProcessListener(own -> own.onProcessError(item, error));
    }

    @Override
    public void beforeWrite(Chunk<? extends T> items) {
        asWriteListener(own -> own.beforeWrite(items));
    }

    @Override
    public void afterWrite(Chunk<? extends T> items) {
        asWriteListener(own -> own.afterWrite(items));
    }

    @Override
    public void onWriteError(Exception error, Chunk<? extends T> items) {
        asWriteListener(own -> own.onWriteError(error, items));
    }

    @Override
    public void onSkipInRead(Throwable error) {
        asSkipListener(own -> own.onSkipInRead(error));
    }

    @Override
    public void onSkipInProcess(Object item, Throwable error) {
        asSkipListener(own -> own.onSkipInProcess(item, error));
    }

    @Override
    public void onSkipInWrite(T item, Throwable error) {
        asSkipListener(own -> own.onSkipInWrite(item, error));
    }

    private void asStream(Consumer<ItemStream> call) {
        WriterListeners.tell(writer, ItemStream.class, call);
    }

    private void asStepListener(Consumer<StepExecutionListener> call) {
        WriterListeners.tell(writer, StepExecutionListener.class, call);
    }

    private void asChunkListener(Consumer<ChunkListener> call) {
        WriterListeners.tell(writer, ChunkListener.class, call);
    }

    private void asReadListener(Consumer<ItemReadListener<Object>> call) {
        WriterListeners.tell(writer, ItemReadListener.class, call);
    }

    private void asProcessListener(Consumer<ItemProcessListener<Object, T>> call) {
        WriterListeners.tell(writer, ItemProcessListener.class, call);
    }

    private void asWriteListener(Consumer<ItemWriteListener<T>> call) {
        WriterListeners.tell(writer, ItemWriteListener.class, call);
    }

    private void asSkipListener(Consumer<SkipListener<Object, T>> call) {
        WriterListeners.tell(writer, SkipListener.class, call);
    }
}
