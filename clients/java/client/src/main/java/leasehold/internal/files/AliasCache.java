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
    /** A batch that needs a newer survey waits a little, so that one survey serves all keys that are sent meanwhile. */
    private static final long REST_FACTOR = 9;
    private static final long REST_MAX_MS = 10_000;

    private final long lifetimeMaxMs;
    private Aliases aliases;
    private long beganAt;
    private long expiresAt;
    private long restsUntil;

    /** The quarantine may be null. */
    public AliasCache(Duration quarantine) {
        lifetimeMaxMs = quarantine == null ? LIFETIME_MAX_MS : Math.min(LIFETIME_MAX_MS, quarantine.toMillis());
    }

    /** Returns the result of a survey that has not expired, and began after the given time of {@link Link#now}. */
    public synchronized Aliases recent(Callable<Aliases> survey, long notBefore) throws Exception {
        long now = Link.now();
        if (aliases != null && now < expiresAt) {
            if (beganAt > notBefore) {
                return aliases;
            }
            Thread.sleep(Math.max(0, restsUntil - now));
        }
        long began = Link.now();
        aliases = survey.call();
        long ended = Link.now();
        long ms = ended - began;
        long lifetimeMs = ms * Math.max(LIFETIME_FACTOR_MIN, LIFETIME_FACTOR_PER_S * ms / 1000);
        beganAt = began;
        expiresAt = ended + Math.min(lifetimeMs, lifetimeMaxMs);
        restsUntil = ended + Math.min(ms * REST_FACTOR, REST_MAX_MS);
        return aliases;
    }
}
