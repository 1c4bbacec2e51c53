package leasehold.internal.files;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import leasehold.Handler;

/** Rows of text in a temporary file. All rows are added first, and can then be read any number of times. */
final class Spool implements Closeable {
    private final FileChannel file = FileChannel.open(Files.createTempFile("leasehold", null), StandardOpenOption.READ,
            StandardOpenOption.WRITE, StandardOpenOption.DELETE_ON_CLOSE);
    private final DataOutputStream out = new DataOutputStream(new BufferedOutputStream(Channels.newOutputStream(file)));
    private long rows;

    Spool() throws IOException {}

    void add(String... row) {
        try {
            out.writeByte(row.length);
            for (String text : row) {
                byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
                out.writeInt(bytes.length);
                out.write(bytes);
            }
            rows++;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    long size() {
        return rows;
    }

    void read(Handler<String[], Exception> each) throws Exception {
        out.flush();
        var in = new DataInputStream(new BufferedInputStream(Channels.newInputStream(file.position(0))));
        for (long left = rows; left > 0; left--) {
            String[] row = new String[in.readByte()];
            for (int i = 0; i < row.length; i++) {
                row[i] = new String(in.readNBytes(in.readInt()), StandardCharsets.UTF_8);
            }
            each.handle(row);
        }
    }

    <T> void readPages(int size, Function<String[], T> parse, Handler<List<T>, Exception> each) throws Exception {
        List<T> page = new ArrayList<>();
        read(row -> {
            page.add(parse.apply(row));
            if (page.size() == size) {
                each.handle(page);
                page.clear();
            }
        });
        if (!page.isEmpty()) {
            each.handle(page);
        }
    }

    static <T> List<List<T>> pages(List<T> items, int size) {
        List<List<T>> pages = new ArrayList<>();
        for (int start = 0; start < items.size(); start += size) {
            pages.add(items.subList(start, Math.min(items.size(), start + size)));
        }
        return pages;
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
