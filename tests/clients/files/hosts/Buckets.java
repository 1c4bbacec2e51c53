package shop;

import leasehold.spring.S3Store;

/** Moves each file that exists, and lists the bucket. The arguments are BUCKET [SOURCE TARGET]... */
final class Buckets {
    private Buckets() {}

    public static void main(String[] arguments) throws Exception {
        var store = new S3Store(Calls.s3(), arguments[0]);
        for (int i = 1; i < arguments.length; i += 2) {
            if (store.exists(arguments[i])) {
                store.move(arguments[i], arguments[i + 1]);
            }
        }
        store.list("", object -> System.out.println("found " + object.key()));
    }
}
