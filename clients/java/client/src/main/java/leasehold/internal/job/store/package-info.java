/**
 * A job's record in the table leasehold_job: its rows, the JSON in them, and the transactions that change them. Every
 * write of an attempt names its fence, so the database refuses an attempt that has a successor.
 */
package leasehold.internal.job.store;
