/** Says which periods a job has, when they are due, and where they begin and end. Nothing here uses a database. */
package leasehold.internal.job.calendar;
