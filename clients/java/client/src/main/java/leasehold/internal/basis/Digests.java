package leasehold.internal.basis;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import leasehold.internal.link.Wire;

/** The forms of tests/clients/rules/digests.txt, which all clients share, and those that release 0.3.0 stored. */
public final class Digests {
    private static final String VERSION = "02";
    private static final int OLD_DIGITS = 64;

    /** The count and the sum of rows' hashes, which is the same in any order. */
    public static final class Rows {
        private final MessageDigest hash = sha256();
        private BigInteger sum = BigInteger.ZERO;
        private long count;

        /** A null value is NULL. */
        public void add(byte[][] values) {
            for (byte[] value : values) {
                hash.update(ByteBuffer.allocate(Integer.BYTES).putInt(value == null ? -1 : value.length).flip());
                hash.update(value == null ? new byte[0] : value);
            }
            sum = sum.add(new BigInteger(1, hash.digest())).clearBit(256);
            count++;
        }

        public String text() {
            return count + " " + "%064x".formatted(sum);
        }

        public String oldText() {
            return count + ":" + sum.toString(16);
        }
    }

    private Digests() {}

    /**
     * The digest to send. The pin's is null if no type is pinned, and {@code earlier} if no attempt has sent one. The
     * supplier reads the watched queries in their old form, and only if that is needed.
     */
    public static String of(String pin, List<String> watched, String earlier, Supplier<List<String>> oldWatched) {
        if (earlier != null && earlier.length() == OLD_DIGITS) {
            String pinned = Objects.toString(pin, "");
            if (earlier.equals(hash(oldWatched.get() + pinned)) || watched.isEmpty() && earlier.equals(hash(pinned))) {
                return earlier;
            }
        }
        return VERSION + hash((pin == null ? "" : "pin " + pin + "\n")
                + watched.stream().map(text -> "watch " + text + "\n").collect(Collectors.joining()));
    }

    public static String hash(String text) {
        return HexFormat.of().formatHex(sha256().digest(Wire.utf8(text)));
    }

    /** The first 64 bits of {@link #hash}. */
    public static long shortHash(String text) {
        return ByteBuffer.wrap(sha256().digest(Wire.utf8(text))).getLong();
    }

    private static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException impossible) {
            throw new IllegalStateException(impossible);
        }
    }
}
