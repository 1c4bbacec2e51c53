package shop;

/** Calls the S3 store of cleanup-spring.md. The arguments are BUCKET, and then any number of SOURCE TARGET. */
final class Buckets {
    private Buckets() {}

    public static void main(String[] arguments) throws Exception {
        for (int i = 1; i < arguments.length; i += 2) {
            new Bucket(Calls.s3(), arguments[0]).move(arguments[i], arguments[i + 1]);
        }
    }
}
