-- $1 kind or NULL, $2 the lease of a released period, $3 a state, 'unpaid' or NULL, $4 limit. Those that need an operator come first.
-- leasectl fills the last three columns from the application's database.
SELECT t.kind || '/' || t.lease, substr(t.lease, length(r.prefix) + 1), t.state,
       to_char(t.since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'), NULL, NULL, NULL
  FROM lease.releases AS r JOIN lease.transfers AS t ON t.kind = r.sends AND t.lease >= r.prefix AND t.lease < r.prefix_end
  JOIN lease.transfer_states AS s ON s.state = t.state
 WHERE ($1::text IS NULL OR r.kind = $1) AND r.lease = $2::text AND (t.is_owed OR s.is_listed)
   AND ($3::text IS NULL OR t.state = $3 OR $3 = 'unpaid' AND t.state NOT IN ('sent', 'dropped'))
 ORDER BY s.place, t.lease
 LIMIT $4::bigint
