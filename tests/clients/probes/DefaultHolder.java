import leasehold.Leasehold;

/** Prints the holder name of a client that was given none. */
public final class DefaultHolder {
    private DefaultHolder() {}

    public static void main(String[] words) {
        try (Leasehold client = Leasehold.builder().brokers(words[0]).topicPrefix(words[1]).build()) {
            System.out.println(client.holder());
        }
    }
}
