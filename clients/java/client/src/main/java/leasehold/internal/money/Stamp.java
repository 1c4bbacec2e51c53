package leasehold.internal.money;

/**
 * The facts that the books keep of a payment. Each is null if it is unknown.
 *
 * @param seal the seal under which the payment was begun
 * @param account the mark of the account that the payment was last meant for
 */
public record Stamp(String seal, String sentAt, String account) {
    static final Stamp UNKNOWN = new Stamp(null, null, null);
}
