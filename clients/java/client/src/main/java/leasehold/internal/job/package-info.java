/**
 * What concerns a job as a whole: settling its calendar's periods in order, its name, and changes after a finish. The
 * packages below this one settle a single period. Each uses only those before it in the order calendar, output, seal,
 * spec, store, books, rules, checks, chunks, batch, period.
 */
package leasehold.internal.job;
