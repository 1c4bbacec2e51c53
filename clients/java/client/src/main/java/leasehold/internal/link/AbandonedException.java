package leasehold.internal.link;

import leasehold.LeaseException;

/** A job that must stop has ceased to wait for a start or a report. */
public final class AbandonedException extends LeaseException {
    AbandonedException(String message) {
        super(message);
    }
}
