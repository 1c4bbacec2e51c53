package leasehold;

import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import leasehold.SealedList.Payment;

/**
 * What a sealed list still sends, in a period that has been released before. It changes as transfers are sent.
 *
 * @param toSend what leaves with this seal, unless {@code hold} or an operator stops it
 * @param added the payments of {@code toSend} for which the latest release had nothing
 * @param stopped what leaves only after an operator's retry, because the bank has refused or returned it
 * @param paid what the payees have got, from the bank or by other means
 * @param perhapsPaid what is on its way, undecided or disputed. It counts as paid in the next two
 * @param overpaid by how much payees have got more than this seal pays them. No release takes that back
 * @param underpaid by how much paid payees have got less. No release sends that
 */
public record ReleasePreview(List<Payment> toSend, List<Payment> added, List<Payment> stopped, List<Payment> paid,
        List<Payment> perhapsPaid, List<Payment> overpaid, List<Payment> underpaid) {
    /** The sums of {@code toSend} by currency. If the seal names none, the only key is "amount". */
    public Map<String, BigDecimal> totals() {
        return SealedList.totalsOf(toSend);
    }
}
