-- $1 kind or NULL, $2 the lease of a released period or of one transfer, $3 a state, 'unpaid' or NULL, $4 limit.
-- Those that need an operator come first. leasectl fills the last three columns from the application's database.
SELECT t.kind || '/' || t.lease, t.payee, t.state,
       to_char(t.since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'), NULL, NULL, NULL
  FROM (SELECT x.*, substr(x.lease, length(r.prefix) + 1) AS payee
          FROM lease.releases AS r,
               unnest('{ready,held,dead,cancelled}'::text[] || CASE WHEN coalesce($3::text, 'sent') = 'sent' THEN '{finished}'::text[] END) AS i (state),
               lease.transfers_in(r.sends, r.prefix, i.state, CASE i.state WHEN 'finished' THEN $4::bigint END) AS x
         WHERE ($1::text IS NULL OR r.kind = $1) AND r.lease = $2::text
        UNION ALL
        SELECT x.*, substring(x.lease FROM '^[^/]*/[^/]*/[^/]*/(.*)$') FROM lease.transfers AS x
         WHERE ($1::text IS NULL OR x.kind = $1) AND x.lease = $2::text) AS t
  JOIN lease.transfer_states AS s ON s.state = t.state
 WHERE (t.is_owed OR s.is_listed)
   AND ($3::text IS NULL OR t.state = $3 OR $3 = 'unpaid' AND t.state NOT IN ('sent', 'dropped'))
 ORDER BY s.place, t.lease
 LIMIT $4::bigint
