/** Runs the loop of one part, in which each chunk commits together with its position, and measures the chunks. */
package leasehold.internal.job.chunks;
