import leasehold.TestLeasehold;

/** ClientProbe on the test kit. */
public final class KitProbe {
    public static void main(String[] words) throws Exception {
        ClientProbe.factory = options -> new TestLeasehold(options).client();
        ClientProbe.main(words);
    }
}
