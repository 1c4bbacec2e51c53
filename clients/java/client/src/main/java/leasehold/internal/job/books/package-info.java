/** Closes a sealed period's books: it writes the statement, and notes the marks of the payees' accounts. */
package leasehold.internal.job.books;
