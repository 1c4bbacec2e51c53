-- What the guard of the type $1 on the table $3 says of the table $2: 'guarded', 'open', or no row.
SELECT s.state
  FROM lease.guarded g JOIN lease.guard_names n ON n.key = g.type,
       LATERAL (SELECT 'guarded' FROM lease.guard_member m WHERE m.type = g.type AND m.relation = $2::regclass
                UNION ALL
                SELECT 'open' FROM lease.guard_ignored i
                 WHERE i.type = g.type AND i.relation = $2::regclass AND i.link = '' AND NOT i.is_assumed) s (state)
 WHERE n.type = $1 AND g.relation = $3::regclass ORDER BY 1 LIMIT 1
