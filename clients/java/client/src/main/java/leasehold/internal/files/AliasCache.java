package leasehold.internal.files;

import java.time.Duration;
import java.util.concurrent.Callable;
import leasehold.internal.link.Link;

/** Shares the aliases among a worker's bundles. A purge never relies on the survey that allowed the move. */
public final class AliasCache {
    /** Surveys take at most 3 % of a busy worker's time. One of 3 s is repeated after 15 minutes, one of 30 s daily. */
    private static final long REST_FACTOR_MIN = 30;
    private static final long REST_FACTOR_PER_S = 100;
    private static final long REST_MAX_MS = 86_400_000;

    private final long restMaxMs;
    private Aliases aliases;
    private long dueAt;

    /** The quarantine may be null. */
    public AliasCache(Duration quarantine) {
        restMaxMs = quarantine == null ? REST_MAX_MS : Math.min(REST_MAX_MS, quarantine.toMillis());
    }

    public synchronized Aliases recent(Callable<Aliases> take) throws Exception {
        long began = Link.now();
        if (aliases == null || began >= dueAt) {
            aliases = take.call();
            long ms = Link.now() - began;
            long restMs = ms * Math.max(REST_FACTOR_MIN, REST_FACTOR_PER_S * ms / 1000);
            dueAt = Link.now() + Math.min(restMs, restMaxMs);
        }
        return aliases;
    }
}
