/**
 * The texts that the client says, from the catalogue in findings/. A {@code Message} is a template, and a
 * {@code Reason} is a filled one with its finding's code.
 */
package leasehold.internal.text;
