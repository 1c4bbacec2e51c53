package leasehold.internal.money;

/** What the test kit replaces for releases and Senders. */
public interface MoneyHooks {
    default TransferTables transferTables() {
        return new TransferTables();
    }

    default ReleasedTables releasedTables() {
        return new ReleasedTables();
    }
}
