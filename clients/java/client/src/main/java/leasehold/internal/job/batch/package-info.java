/**
 * Gives the steps of Spring Batch a position, and finds writes that a continued attempt would repeat. The starter feeds
 * these classes, which do not depend on Spring.
 */
package leasehold.internal.job.batch;
