/**
 * Pays a sealed period. A {@code Release} copies the sealed list and enqueues a transfer for each payee. A Sender then
 * makes a {@code TransferAttempt} for each, whose steps come from {@code TransferDecision}.
 */
package leasehold.internal.money;
