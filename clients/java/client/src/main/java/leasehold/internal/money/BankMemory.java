package leasehold.internal.money;

/**
 * The two ways in which a bank makes it safe to repeat a request whose answer was lost.
 *
 * @param hasLookup whether the Sender has a {@code find} function
 * @param keysLastS for how many seconds the bank remembers an idempotency key, or 0 if that is unknown
 * @param now the database's clock in seconds, or null if the bank offers neither way
 */
record BankMemory(boolean hasLookup, long keysLastS, Long now) {
    /** Only half of the bank's time counts. The rest is the margin for slow calls and for the bank's clock. */
    boolean remembersKeyOf(TransferRow row) {
        if (now == null || row.keyedAt() == null) {
            return false;
        }
        long ageS = now - row.keyedAt();
        return ageS >= 0 && ageS < keysLastS / 2;
    }
}
