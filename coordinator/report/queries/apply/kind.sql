-- $1 a kind, $2 a JSON object of columns, as for kind_set.sql. Returns no row if there is no such kind.
SELECT k.mode, coalesce(k.outbox_of, ''),
       coalesce((SELECT string_agg(format('%s from %s to %s', c.key, coalesce(to_jsonb(k) ->> c.key, 'none'), to_jsonb(justify) ->> c.key), ', ' ORDER BY c.key)
                   FROM jsonb_each_text($2::text::jsonb) c
                  WHERE CASE c.key WHEN 'keep_final' THEN n.keep_final <> k.keep_final
                                   ELSE coalesce(nullif(to_jsonb(k) ->> c.key, '0'), '') <> coalesce(nullif(c.value, '0'), '') END), ''),
       (n.keep_final < k.keep_final)::int, (k.bundle_max IS NOT NULL)::int, k.is_paused::int
  FROM lease.kinds k, jsonb_populate_record(k, $2::text::jsonb) n,
       jsonb_populate_record(n, jsonb_build_object('keep_final', justify_hours(n.keep_final))) justify
 WHERE k.kind = $1::text
