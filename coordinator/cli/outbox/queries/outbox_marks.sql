-- $1 an outbox's origin, $2 its place. The kinds that it has fed, each with the highest mark that the coordinator has heard. A kind
-- whose forwarder reports this place as held is left out, because problems/outbox_held.sql lists it.
SELECT s.kind, max(s.mark) FROM lease.outbox_sources AS s
 WHERE s.origin = $1::text AND s.is_allowed
   AND NOT EXISTS (SELECT FROM lease.outbox_sources AS x
                    WHERE x.kind = s.kind AND x.place = $2::text AND x.problem IS NOT NULL
                      AND x.seen_at > statement_timestamp() - interval '1 minute')
 GROUP BY s.kind ORDER BY s.kind
