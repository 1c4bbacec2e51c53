-- To whom the kind $1 belongs, or '' if the application $2 in the database $3 may change it. $4, $5 and $6 are the place, the
-- server and the name of that database's outbox. The place is '' without an outbox, and '?' if the login may not read it.
-- An outbox that is allowed decides first, so a kind follows a failover, a move or a restore, and shards share it.
WITH source AS (
  SELECT s.* FROM lease.outbox_sources s JOIN lease.kinds fed USING (kind), lease.kinds k
   WHERE k.kind = $1::text AND s.is_allowed AND s.place <> 'unnamed'
     AND (s.kind = k.kind OR k.outbox_of IS NULL AND fed.outbox_of = $2::text))
SELECT coalesce(
  (SELECT 'the application ' || k.outbox_of FROM lease.kinds k WHERE k.kind = $1::text AND k.outbox_of <> $2::text),
  (SELECT '' FROM source s WHERE s.place = $4::text AND (s.server = $5::text OR s.name = $6::text) LIMIT 1),
  -- The same place on another server is a snapshot, if the original is still forwarded.
  (SELECT CASE WHEN s.seen_at > now() - interval '30 seconds' THEN 'the database ' || s.name ELSE '' END
     FROM source s WHERE s.place = $4::text ORDER BY s.seen_at DESC LIMIT 1),
  (SELECT CASE s.database WHEN $3::text THEN '' ELSE 'the database ' || s.database END
     FROM lease.kind_setups s WHERE s.kind = $1::text AND s.application = $2::text),
  (SELECT 'the database ' || min(s.name) FROM source s WHERE s.kind = $1::text AND $4::text <> '?'),
  '')
