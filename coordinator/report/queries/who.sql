-- $1 resource (or KIND/ID of a lease), $2 limit
SELECT $1::text,
       w.state,
       w.reason,
       w.named,
       w.table_name,
       w.kind || '/' || w.lease,
       w.kind,
       w.lease,
       w.condition,
       w.holder,
       w.fence,
       w.claim_id,
       to_char(w.since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       to_char(w.lease_until AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       floor(extract(epoch FROM w.lease_until - statement_timestamp()) * 1000)::bigint,
       w.in_line,
       w.parked,
       w.session
  FROM lease.who($1::text) AS w
 LIMIT $2::bigint
