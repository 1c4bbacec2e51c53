/** Lists the payees and amounts of a period, computes their seal, and finds why such a list cannot be sent. */
package leasehold.internal.job.seal;
