-- The kinds of the application $1, as the header and the lines of a section. $2 has those of its outbox, and $3 those of its
-- jobs, each separated by ", ". A setting is listed if a new kind of that section would get another.
SELECT CASE WHEN s.word = k.kind AND s.word <> 'kind' THEN s.word ELSE s.word || ' ' || k.kind END,
       coalesce((SELECT string_agg(v.key || ' = ' || v.value, E'\n') FROM (VALUES
         ('mode', CASE s.word WHEN 'kind' THEN k.mode END, NULL),
         ('outbox', (s.word = 'kind' AND k.mode = 'pool')::text, 'false'),
         ('ttl', k.ttl_ms || 'ms', '30000ms'),
         ('ttl_max', k.ttl_max_ms || 'ms', '3600000ms'),
         ('keep', CASE WHEN x.keep_s % 86400 = 0 THEN x.keep_s / 86400 || 'd' ELSE x.keep_s || 's' END,
          CASE s.word WHEN 'transfers' THEN '400d' ELSE '30d' END),
         ('overdue_after', k.overdue_after_ms || 'ms', '43200000ms'),
         ('max_held', k.max_held::text, NULL),
         ('require_guarded', k.require_guarded::text, 'false'),
         ('rerun', k.rerun::text, 'false'),
         ('attempts', CASE k.mode WHEN 'pool' THEN k.attempts_max::text END, CASE s.word WHEN 'files' THEN '25' ELSE '5' END),
         ('backoff', CASE k.mode WHEN 'pool' THEN k.backoff_base_ms || 'ms' END, '1000ms'),
         ('backoff_max', CASE k.mode WHEN 'pool' THEN k.backoff_max_ms || 'ms' END, '300000ms'),
         ('rate', coalesce(k.rate_per_minute || '/min', k.rate || '/s'), NULL),
         ('budget', coalesce(k.budget, 0)::text, CASE s.word WHEN 'files' THEN '100000' ELSE '0' END),
         ('budget_interval', k.budget_ms || 'ms', '3600000ms'),
         ('brake_after', k.brake_after::text, CASE s.word WHEN 'kind' THEN '0' ELSE '10' END),
         ('bundle', k.bundle_max::text, CASE s.word WHEN 'files' THEN '100' END),
         ('covers', k.covers, NULL),
         ('finish_after', k.finish_after, NULL)) v (key, value, usual) WHERE v.value IS DISTINCT FROM v.usual), '')
  FROM lease.kinds k, LATERAL (SELECT extract(epoch FROM k.keep_final)::bigint) x (keep_s),
       LATERAL (SELECT CASE WHEN k.mode <> 'pool' THEN 'kind'
                            WHEN k.bundle_max IS NOT NULL THEN 'files'
                            WHEN k.kind = 'transfers' OR k.kind IN (SELECT r.sends FROM lease.releases r) THEN 'transfers'
                            ELSE 'kind' END) s (word)
 WHERE k.outbox_of = $1::text OR k.mode = 'pool' AND k.kind = ANY (string_to_array($2::text, ', '))
    OR k.kind <> 'settlement' AND k.kind = ANY (string_to_array($3::text, ', '))
 ORDER BY 1 DESC
