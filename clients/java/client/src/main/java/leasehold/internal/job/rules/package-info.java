/**
 * Decides what an attempt at a period does, and how it ends after an exception. The decisions have no effects, and both
 * clients are tested against the same tables in tests/clients/rules.
 */
package leasehold.internal.job.rules;
