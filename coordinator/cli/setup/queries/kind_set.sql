-- $1 kind, $2 a JSON object of the columns to change. A limit for a minute holds only beside one for a second.
UPDATE lease.kind k
   SET (ttl_ms, ttl_max_ms, attempts_max, backoff_base_ms, backoff_max_ms, keep_final, summary, bundle_max,
        require_guarded, covers, finish_after, max_held, rerun, rate, budget, budget_ms, brake_after, outbox_of, rate_per_minute, outbox_left_at,
        overdue_after_ms)
     = (SELECT n.ttl_ms, n.ttl_max_ms, n.attempts_max, n.backoff_base_ms, n.backoff_max_ms, justify_hours(n.keep_final),
               n.summary, n.bundle_max, n.require_guarded, nullif(n.covers, ''), nullif(n.finish_after, ''),
               nullif(n.max_held, 0), n.rerun, coalesce(nullif(n.rate, 0), CASE WHEN k.rate IS NOT NULL AND n.rate_per_minute > 0 THEN k.rate END),
               nullif(n.budget, 0), n.budget_ms, n.brake_after,
               nullif(n.outbox_of, ''), nullif(n.rate_per_minute, 0),
               CASE WHEN n.outbox_of = '' THEN now() ELSE k.outbox_left_at END, n.overdue_after_ms
          FROM jsonb_populate_record(k, $2::jsonb) n)
 WHERE k.kind = $1
RETURNING k.mode
