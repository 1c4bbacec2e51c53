-- $1 kind, $2 lease, $3 limit
SELECT l.kind || '/' || $2::text,
       l.kind,
       $2::text,
       l.state,
       CASE WHEN l.is_resting THEN 'resting' ELSE l.condition END,
       l.holder,
       l.claim_id,
       l.fence,
       to_char(l.since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       to_char(l.lease_until AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       l.remaining_ms,
       l.attempt,
       l.step,
       to_char(l.ready_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE WHEN l.overtaken THEN 'true' ELSE 'false' END,
       to_char(l.ended_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       greatest(l.resources_covered, (k.covers IS NOT NULL)::int),
       array_to_string(covered.names[:20], ' '),
       to_json(covered.names),
       l.generation,
       nullif(l.lease, $2::text),
       to_char(l.dismissed_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       lease.seen_token(l.kind, l.lease, NULL),
       (SELECT 'true' FROM lease.reruns AS r WHERE r.lease = $2::text AND r.kind = l.kind),
       CASE WHEN k.mode = 'run' AND l.state = 'finished' THEN
         (SELECT t.basis ->> 'basis' FROM lease.timeline AS t
           WHERE t.subject = l.lease AND t.kind = l.kind AND t.event = 'finished' AND t.generation = l.generation ORDER BY t.number DESC LIMIT 1) END,
       errors.summary,
       errors.list,
       NULL,   -- payload and result: see payload.sql
       NULL,
       w.job,
       w.progress,
       w.code,
       problem.advice,
       problem.cause,
       array_to_string(edits.list, '; '),
       to_json(edits.list),
       NULL,   -- a job's record: leasectl show reads it in the application's database
       NULL,
       problem.choices
  FROM lease.leases AS l
  JOIN lease.kinds AS k ON k.kind = l.kind
  LEFT JOIN lease.run_work AS w ON w.kind = l.kind AND w.lease = l.lease
 CROSS JOIN LATERAL (
       SELECT string_agg(concat(p.advice, CASE WHEN p.advice = p.cause THEN '. Next: ' || nullif(p.command, show) END), '; ') AS advice,
              string_agg(p.cause, '; ') AS cause,
              nullif(jsonb_path_query_array(jsonb_agg(p.choices), 'strict $[*][*] ? (@.command != $show)',
                                            jsonb_build_object('show', min(show))), '[]') AS choices
         FROM lease.run_problems AS p, lease.shell_word(l.kind || '/' || l.lease) AS name, concat('leasectl show ', name) AS show
        WHERE p.kind = l.kind AND p.lease = l.lease) AS problem
 CROSS JOIN LATERAL (
       SELECT array_agg(e.edit) AS list
         FROM (SELECT format('%s/%s was edited by %s at %s', a.type, a.id, a.by, to_char(a.at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')) AS edit
                 FROM lease.admitted_edits AS a WHERE k.mode = 'run' AND a.kind = l.kind AND a.lease = l.lease ORDER BY a.at, a.type, a.id LIMIT 20) AS e) AS edits
 CROSS JOIN LATERAL (
       SELECT CASE WHEN k.covers IS NULL THEN array_agg(r.resource ORDER BY r.resource) ELSE ARRAY[k.covers || '/' || l.lease] END AS names
         FROM (SELECT resource FROM lease.resources WHERE kind = l.kind AND lease = l.lease ORDER BY resource LIMIT 1000) AS r) AS covered
 CROSS JOIN LATERAL (
       SELECT string_agg(concat('attempt ', e.attempt, ' (' || e.holder || ')', ': ', e.error), '; ' ORDER BY e.at DESC) AS summary,
              jsonb_agg(jsonb_strip_nulls(to_jsonb(e)) ORDER BY e.at DESC) AS list
         FROM (SELECT DISTINCT   -- a failure of a whole bundle may be journaled for the item too
                      to_char(t.at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') AS at, t.attempt, t.holder,
                      CASE t.event WHEN 'failed' THEN coalesce(t.reason, 'no reason given')
                                   ELSE concat('the lease expired', ' (' || t.reason || ')') END AS error
                 FROM lease.item_timeline AS t
                WHERE t.kind = $1::text AND t.lease = $2::text AND t.generation = l.generation
                  AND t.event IN ('failed', 'lapsed', 'dead') AND t.changes_lease
                ORDER BY 1 DESC LIMIT 20) AS e) AS errors
 WHERE l.kind = $1::text
   AND l.lease = coalesce((SELECT b.bundle FROM lease.bundled_items AS b WHERE b.kind = $1::text AND b.lease = $2::text), $2::text)
 LIMIT $3::bigint
