-- $1 a kind, $2 an outbox's place. The highest mark that the coordinator has heard from it, and whether a forwarder works there.
-- An idle one announces every 10 s.
SELECT coalesce(max(s.mark), 0), (count(*) FILTER (WHERE s.problem IS NULL AND s.seen_at > statement_timestamp() - interval '12 seconds') > 0)::int
  FROM lease.outbox_sources AS s
 WHERE s.kind = $1::text AND s.place = $2::text AND s.is_allowed
