package leasehold.internal.files;

import java.time.Duration;
import java.util.concurrent.Callable;
import leasehold.internal.link.Link;

/**
 * Shares one survey of the aliases among a worker's batches. No survey outlasts the quarantine, so a purge never relies
 * on the survey that allowed the move.
 */
public final class AliasCache {
    /** Surveys take at most 3 % of a busy worker's time. One of 3 s lasts for 15 minutes, and one of 30 s for a day. */
    private static final long LIFETIME_FACTOR_MIN = 30;
    private static final long LIFETIME_FACTOR_PER_S = 100;
    private static final long LIFETIME_MAX_MS = 86_400_000;

    private final long lifetimeMaxMs;
    private Aliases aliases;
    private long expiresAt;

    /** The quarantine may be null. */
    public AliasCache(Duration quarantine) {
        lifetimeMaxMs = quarantine == null ? LIFETIME_MAX_MS : Math.min(LIFETIME_MAX_MS, quarantine.toMillis());
    }

    public synchronized Aliases recent(Callable<Aliases> survey) throws Exception {
        long began = Link.now();
        if (aliases == null || began >= expiresAt) {
            aliases = survey.call();
            long ms = Link.now() - began;
            long lifetimeMs = ms * Math.max(LIFETIME_FACTOR_MIN, LIFETIME_FACTOR_PER_S * ms / 1000);
            expiresAt = Link.now() + Math.min(lifetimeMs, lifetimeMaxMs);
        }
        return aliases;
    }
}
