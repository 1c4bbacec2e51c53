package leasehold.internal.jdbc;

/** A parameter that PostgreSQL converts to the type of the column with which it is compared. */
public record UntypedText(String value) {}
