-- $1 kind, or NULL for all.
SELECT kind, mode, is_paused::text, ttl_ms, ttl_max_ms,
       CASE mode WHEN 'pool' THEN attempts_max END,
       CASE mode WHEN 'pool' THEN backoff_base_ms END,
       CASE mode WHEN 'pool' THEN backoff_max_ms END,
       (extract(epoch FROM keep_final) * 1000)::bigint, bundle_max, max_held,
       CASE mode WHEN 'pool' THEN rerun::text END, covers, finish_after, require_guarded::text, summary,
       rate, budget, CASE WHEN budget IS NOT NULL THEN budget_ms END, CASE mode WHEN 'pool' THEN brake_after END,
       outbox_of, rate_per_minute, overdue_after_ms
  FROM lease.kinds
 WHERE $1::text IS NULL OR kind = $1
 ORDER BY kind
