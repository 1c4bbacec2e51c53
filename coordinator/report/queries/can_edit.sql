-- $1 resource, $2 limit. Who asks is the session's login: an operator may have made an exception for it.
SELECT $1::text,
       CASE w.can WHEN true THEN 'yes' WHEN false THEN 'no' ELSE 'not known' END,
       CASE w.can WHEN true THEN 'true' WHEN false THEN 'false' END,
       w.state,
       CASE WHEN w.state = 'unknown' AND w.reason = 'locked' THEN w.table_name || ' is locked by another session'
            WHEN w.state = 'unknown' THEN w.table_name || ' cannot be read: error ' || w.reason
            WHEN w.state = 'absent' THEN w.table_name || ' has no such row'
            WHEN w.state = 'no_such_type' THEN concat_ws('; ', 'unknown resource type ' || split_part($1, '/', 1), w.reason)
            WHEN w.session IS NOT NULL THEN w.kind || ' ' || w.lease || ' is over, but its transaction in ' || w.session || ' is still open'
            WHEN w.state = 'taken' AND w.can THEN 'an operator made an exception for ' || session_user
            WHEN w.state = 'taken' THEN w.kind || ' ' || w.lease || ' is using it'
            WHEN w.named IS NULL THEN 'no lease ever covered it, and no table is guarded as ' || split_part($1, '/', 1)
            ELSE 'no live lease covers it' END,
       w.kind || '/' || w.lease,
       w.kind,
       w.lease,
       w.holder,
       w.fence,
       to_char(w.lease_until AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       floor(extract(epoch FROM w.lease_until - statement_timestamp()) * 1000)::bigint,
       array_to_string(w.columns, ', '),
       to_json(w.columns),
       CASE WHEN w.state = 'unknown' AND w.reason = 'locked' THEN 'try again in a moment'
            WHEN w.state = 'unknown' THEN 'SELECT * FROM lease.guard_findings'
            WHEN w.can IS DISTINCT FROM false THEN NULL
            WHEN w.session IS NOT NULL THEN 'resume or end that session: leasectl stuck'
            WHEN w.lease_until IS NULL THEN format('an operator has to resolve it: leasectl cases %s', lease.shell_word(w.kind || '/' || w.lease))
            WHEN w.edit_kind IS NOT NULL THEN format('park the edit until the lease ends: leasectl send %1$s.edit %2$s editor=%3$s old:=%4$s new:=%4$s park_ms=3600000',
                                                     w.edit_kind, lease.shell_word($1), lease.shell_word(session_user::text), lease.shell_word(jsonb_build_object(w.columns[1], '...')::text))
            ELSE format('try again when the lease has ended: leasectl show %s', lease.shell_word(w.kind || '/' || w.lease)) END,
       w.session
  FROM (SELECT q.*, CASE q.state WHEN 'free' THEN true WHEN 'taken' THEN coalesce(q.is_excepted, false) END AS can FROM lease.who($1::text) AS q) AS w
 LIMIT $2::bigint
