-- $1 kind, $2 a transfer's reference. An item that is open waits, also if it only asks whether a hold is cleared.
SELECT CASE WHEN l.state IN ('ready', 'held') THEN 'waiting' ELSE t.state END, coalesce(t.currency, ''),
       EXISTS (SELECT FROM lease.dead_transfers AS d WHERE d.kind = l.kind AND d.lease = l.lease AND d.is_stopped)::int
  FROM lease.transfers AS t, lease.leases AS l WHERE t.kind = $1::text AND t.lease = $2::text AND l.kind = $1::text AND l.lease = $2::text
