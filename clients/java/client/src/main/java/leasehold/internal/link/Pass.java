package leasehold.internal.link;

/** A call that the gate admitted. It counts only once it has committed. The effect is null for a plain fence check. */
public record Pass(String resource, String effect) {
    @Override
    public String toString() {
        return effect == null ? "the gated write to " + resource : "the effect " + effect + " on " + resource;
    }
}
