/**
 * Settles one period. {@code PeriodCall} makes the attempts, and {@code PeriodAttempt} shows the four steps of each:
 * begin, work, complete and end. Start reading there.
 */
package leasehold.internal.job.period;
