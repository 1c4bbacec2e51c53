/**
 * Compares a period's basis, steps and tables with what was recorded or declared. A check only describes what it finds.
 * The attempt decides what follows, or {@code Warnings} reports it.
 */
package leasehold.internal.job.checks;
