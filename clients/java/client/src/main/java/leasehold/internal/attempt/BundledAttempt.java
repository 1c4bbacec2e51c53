package leasehold.internal.attempt;

import com.fasterxml.jackson.databind.JsonNode;
import leasehold.internal.link.Link;

/** That of one item in a bundle. It has its own ledger, and the bundle's lease. */
public final class BundledAttempt extends Attempt {
    private final Attempt bundle;

    public BundledAttempt(JsonNode grant, Attempt bundle) {
        super(grant, Link.now(), bundle.terms);
        this.bundle = bundle;
    }

    public Attempt bundle() {
        return bundle;
    }

    @Override
    public long deadline() {
        return bundle.deadline();
    }

    @Override
    public Hold hold() {
        return bundle.hold();
    }

    @Override
    public void lose(Hold cause) {
        bundle.lose(cause);
    }

    @Override
    public void noteProgress() {
        bundle.noteProgress();
    }
}
