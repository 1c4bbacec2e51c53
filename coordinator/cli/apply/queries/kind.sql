-- Compares the kind $1 with the file of the application $4 in the database $5. Returns no row if there is no such kind.
-- $2 has the columns that the file declares, as for kind_set.sql. $3 has the defaults of its section; with '', a key that is
-- removed gets back the value that it has replaced. With $6, no key counts as removed.
WITH kind AS (
  SELECT k.*, to_jsonb(k) AS present, $2::text::jsonb AS declared, s.declared AS earlier, s.replaced,
         '{"summary": "", "ttl_ms": 30000, "ttl_max_ms": 3600000, "keep_final": "30 days", "max_held": null, "rerun": false,
           "attempts_max": 5, "backoff_base_ms": 1000, "backoff_max_ms": 300000, "rate": null, "budget": null, "budget_ms": 3600000,
           "rate_per_minute": null, "covers": null, "outbox_of": null, "finish_after": null, "require_guarded": false,
           "overdue_after_ms": 43200000}'::jsonb
         || CASE WHEN k.bundle_max IS NULL AND NOT $2::text::jsonb ? 'bundle_max' THEN '{"bundle_max": null, "brake_after": 0}'
                 ELSE '{"bundle_max": 1, "brake_after": 10}' END::jsonb AS initial   -- bundles cannot be turned off
    FROM lease.kinds k LEFT JOIN lease.kind_setups s ON s.kind = k.kind AND s.application = $4::text
   WHERE k.kind = $1::text),
setting AS (
  SELECT c.key, k.declared ? c.key AS is_declared, k.earlier ? c.key IS TRUE AS was_declared, w.wanted,
         t.texts[1] AS present_text, t.texts[2] AS earlier_text, t.texts[3] AS wanted_text,
         coalesce(k.replaced -> c.key, k.present -> c.key) AS replaced,
         (SELECT min(o.application) FROM lease.kind_setups o
           WHERE o.kind = k.kind AND o.application <> $4::text AND o.database <> $5::text AND o.declared ? c.key
             AND k.outbox_of IS DISTINCT FROM $4::text) AS rival
    FROM kind k, jsonb_object_keys(k.initial) c (key),
         coalesce(k.declared -> c.key, nullif(coalesce(nullif($3::text, '')::jsonb, k.replaced) -> c.key, 'null'), k.initial -> c.key) w (wanted),
         LATERAL (SELECT array_agg(CASE c.key WHEN 'keep_final' THEN justify_hours(v.value::interval)::text
                                              ELSE coalesce(nullif(nullif(v.value, '0'), ''), 'none') END ORDER BY v.no)
                    FROM (VALUES (1, k.present ->> c.key), (2, k.earlier ->> c.key), (3, w.wanted #>> '{}')) v (no, value)) t (texts)),
-- A key that is removed keeps a value that an operator or another file has given it.
change AS (
  SELECT s.*, s.was_declared AND s.present_text <> s.earlier_text AS is_operators FROM setting s
   WHERE s.wanted_text <> s.present_text
     AND (s.is_declared OR s.was_declared AND s.present_text = s.earlier_text AND s.rival IS NULL AND NOT $6::text::boolean))
SELECT k.mode, coalesce(k.outbox_of, ''),
       (SELECT coalesce(string_agg(format('%s from %s%s to %s', c.key, CASE WHEN c.is_operators THEN 'an operator''s ' END,
                                          c.present_text, c.wanted_text), ', ' ORDER BY c.key), '') FROM change c),
       coalesce((SELECT CASE WHEN n % 86400 = 0 THEN n / 86400 || 'd' ELSE n || 's' END
                   FROM change c, CAST(extract(epoch FROM (CASE c.key WHEN 'keep_final' THEN c.wanted_text END)::interval) AS bigint) n
                  WHERE n < extract(epoch FROM k.keep_final)), ''),
       (k.bundle_max IS NOT NULL)::int, k.is_paused::int,
       (SELECT coalesce(jsonb_object_agg(c.key, c.wanted), '{}') FROM change c),
       (SELECT coalesce(min(c.rival), '') FROM change c),
       k.declared, (SELECT coalesce(jsonb_object_agg(s.key, s.replaced), '{}') FROM setting s WHERE s.is_declared),
       (SELECT coalesce(string_agg(s.key || ' ' || s.present_text, ', ' ORDER BY s.key), '') FROM setting s
         WHERE NOT s.is_declared AND s.wanted_text <> s.present_text AND $3::text <> '')
  FROM kind k
