/** Parses a job's declared output, counts and deletes its rows, and finds the tables that a transaction has used. */
package leasehold.internal.job.output;
