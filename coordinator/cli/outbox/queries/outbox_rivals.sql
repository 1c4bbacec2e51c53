-- $1 kind, $2 an outbox's origin, $3 its PLACE/SERVER. What 'leasectl outbox restored' must know of the kind's sources: whether
-- that origin is among them; another with that origin that still works, and when it was heard; the highest mark of that origin;
-- whether other outboxes feed the kind; the serial before which items may have been purged; when the coordinator was installed;
-- until when it may lack decisions; and whether the kind has transfers.
WITH source AS (SELECT *, origin = $2::text AS is_kin FROM lease.outbox_sources WHERE kind = $1::text AND is_allowed),
     live AS (SELECT * FROM source WHERE is_kin AND place || '/' || server <> $3::text AND seen_at > statement_timestamp() - interval '15 seconds'
               ORDER BY seen_at DESC LIMIT 1)
SELECT (SELECT count(*) FROM source WHERE is_kin), (SELECT name FROM live),
       (SELECT (extract(epoch FROM seen_at) * 1000000)::bigint FROM live), (SELECT coalesce(max(mark), 0) FROM source WHERE is_kin),
       (SELECT count(*) FROM source WHERE NOT is_kin AND seen_at > statement_timestamp() - interval '1 minute'),
       (extract(epoch FROM k.kept_from) * 1000000)::bigint,
       (SELECT (extract(epoch FROM installed_at) * 1000000)::bigint FROM lease.installation),
       (SELECT (extract(epoch FROM forgot_at) * 1000000)::bigint FROM lease.installation),
       EXISTS (SELECT FROM lease.release_prefixes WHERE sends = k.kind)::int
  FROM lease.kinds AS k WHERE k.kind = $1::text
