package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import leasehold.annotation.Nullable;

/** Another lease is in the way. Lease, holder and expiry are null if it is a row lock ({@code busy}). */
public final class HeldException extends RefusedException {
    HeldException(JsonNode result) {
        super(result);
    }

    public @Nullable String lease() {
        return blocker("lease");
    }

    public @Nullable String resource() {
        return blocker("resource");
    }

    public @Nullable String holder() {
        return blocker("holder");
    }

    public @Nullable Instant until() {
        return blocker("until") == null ? null : Instant.parse(blocker("until"));
    }

    private @Nullable String blocker(String field) {
        return result().path("held_by").path(field).textValue();
    }
}
