-- $1 limit. What keeps work from going on, worst first: the oldest five of each problem (of failed runs, the newest), and a line that says where the others are listed.
-- Adding one: a branch here; its code in schemas/reports.json; its line in the help of 'leasectl stuck'. Each branch is found by an index, and gives six rows at most.
-- A command must be safe when it is pasted alone. What could do harm stays in the detail, or lacks a required option.
WITH run_problem AS MATERIALIZED (SELECT * FROM lease.run_problems),
old_case AS (   -- a run that has just expired may be continued
  SELECT * FROM lease.open_cases
   WHERE what IN ('unfenced', 'extended') OR what = 'lapsed' AND state = 'free' AND claimed_at < statement_timestamp() - interval '1 minute'
   ORDER BY claimed_at LIMIT 6)
SELECT q.problem,
       CASE WHEN q.n <= 5 THEN q.subject ELSE '...' END,
       to_char(q.since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE WHEN q.since IS NOT NULL THEN greatest(0, floor(extract(epoch FROM statement_timestamp() - q.since) * 1000))::bigint END,
       CASE WHEN q.n <= 5 THEN q.detail ELSE 'more of these are not shown' END,
       CASE WHEN q.n <= 5 THEN q.command ELSE q.list END
  FROM (SELECT p.*, row_number() OVER (PARTITION BY p.rank ORDER BY CASE p.problem WHEN 'failed' THEN p.since END DESC,
                                                          p.problem = 'owed' AND p.detail LIKE 'it waits for %', p.since, p.subject) AS n FROM (

    (SELECT -1 AS rank, problem, subject, since, detail || '; their commands wait, and ''leasectl lag'' lists them all' AS detail,
            CASE WHEN detail LIKE '%]: kafka\_%' THEN 'leasectl doctor' ELSE format('leasectl accept %s --plan', lease.shell_word(subject)) END AS command,
            'leasectl lag' AS list
       FROM lease.coordinator_faults WHERE problem = 'halted' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 0.7, problem, instance, since, format('its check %s fails: %s', subject, detail), 'leasectl doctor', 'SELECT * FROM lease.coordinator_faults'
       FROM lease.coordinator_faults WHERE problem = 'not_ready' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 1.5, problem, subject, since, format('at %s, %s', instance, detail), 'leasectl lag', 'leasectl lag'
       FROM lease.coordinator_faults WHERE problem = 'late_commands' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 12.5, problem, subject, since, format('%s cannot read these metrics, so their alerts cannot fire: %s', instance, detail), 'leasectl doctor', NULL
       FROM lease.coordinator_faults WHERE problem = 'metrics_poll' ORDER BY since LIMIT 6)
    UNION ALL
    -- Among the newest decisions, which bounds the cost.
    (SELECT 10.5, 'many_stale', 'holders', min(at) FILTER (WHERE event = 'stale'),
            format('%s of the last %s commands came from replaced holders, so work is repeated: look for workers that pause, or raise their TTL',
                   count(*) FILTER (WHERE event = 'stale'), count(*)), 'leasectl stats --since 15m', NULL
       FROM (SELECT at, event, command FROM lease.timeline ORDER BY number DESC LIMIT 2000) AS last
      WHERE command IS NOT NULL AND at > statement_timestamp() - interval '15 minutes'
     HAVING count(*) FILTER (WHERE event = 'stale') > greatest(count(*) * 0.05, 4))
    UNION ALL
    -- Nobody hears of what is decided.
    (SELECT 1 AS rank, 'unpublished' AS problem, 'journal' AS subject, oldest_unpublished_at AS since,
            'decisions are not published, so no items are granted; last relay leader: ' || coalesce(owner, 'none') AS detail, 'leasectl lag' AS command, NULL AS list
       FROM lease.relay_status WHERE oldest_unpublished_at < statement_timestamp() - interval '10 seconds')
    UNION ALL
    (SELECT 0, problem, subject, since,
            CASE problem WHEN 'no_leader' THEN 'the partition has no leader: restart a broker that holds an in-sync replica'
                         ELSE 'no coordinator reaches both Kafka and PostgreSQL' END, 'leasectl doctor', 'SELECT * FROM lease.stalls'
       FROM lease.stalls WHERE problem IN ('no_coordinator', 'no_leader') ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 0.5, problem, subject, since, 'the topic is missing or an ACL denies reading it, so no command of its kind is decided',
            'leasectl topics apply', 'SELECT * FROM lease.stalls'
       FROM lease.stalls WHERE problem = 'no_topic' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 3.4, 'paused', k.kind, t.at,
            concat('no leases are granted', '; paused by ' || (t.operator ->> 'actor'), ': ' || (t.operator ->> 'reason'),
                   (SELECT format('. To save the files of a mistake, see ''leasectl outbox withdraw %s --dry-run --app-database URL''', s.kind)
                      FROM lease.outbox_sources AS s WHERE s.kind = k.kind LIMIT 1),
                   '. To grant them again, add --actor and --reason to this command'),
            format('leasectl resume %s', k.kind), 'SELECT kind FROM lease.kinds WHERE is_paused'
       FROM lease.kinds AS k
       LEFT JOIN LATERAL (SELECT at, operator FROM lease.timeline WHERE kind = k.kind AND subject = k.kind AND event = 'paused' ORDER BY number DESC LIMIT 1) AS t ON true
      WHERE k.is_paused ORDER BY k.kind LIMIT 6)
    UNION ALL
    (SELECT 3.42, 'outbox_held', kind, CASE WHEN NOT is_allowed THEN first_at END, format('the outbox of %s is not forwarded: %s', name, advice),
            'SELECT * FROM lease.outbox_sources', 'SELECT * FROM lease.outbox_sources'
       FROM lease.outbox_sources WHERE problem <> 'waiting' AND seen_at > statement_timestamp() - interval '1 minute' ORDER BY first_at LIMIT 6)
    UNION ALL
    (SELECT 3.45, 'braked', kind, braked_at,
            concat(failures, ' grants in a row have failed, so only one lease at a time is tried until one finishes',
                   (SELECT '; last error: ' || left(e.error, 300) FROM lease.errors AS e
                     WHERE e.kind = b.kind AND e.number > (SELECT number - 100000 FROM lease.timeline ORDER BY number DESC LIMIT 1)
                     ORDER BY e.number DESC LIMIT 1)),
            format('leasectl ls --state ready --kind %s', kind), 'SELECT * FROM lease.brakes'
       FROM lease.brakes AS b WHERE is_braked ORDER BY braked_at LIMIT 6)
    UNION ALL
    (SELECT 3.5, problem, subject, since, 'items are ready, but no worker claims them: start one, or check its log',
            format('leasectl ls --state ready --kind %s', subject), 'leasectl ls --state ready'
       FROM lease.stalls WHERE problem = 'no_worker' AND since < statement_timestamp() - interval '1 minute' ORDER BY since LIMIT 6)
    UNION ALL
    -- No reaper is at work, or it does not come after.
    (SELECT 2, 'not_reaped', kind || '/' || lease, lease_until, format('the lease of %s expired but has not been reaped: check that a coordinator is running', holder), 'leasectl lag',
            'leasectl ls --condition lapsed'
       FROM lease.leases
      WHERE state = 'held' AND check_at <= statement_timestamp() - interval '10 seconds' AND lease_until <= statement_timestamp() - interval '10 seconds'
      ORDER BY check_at LIMIT 6)
    UNION ALL
    -- No run can cover rows of this table.
    (SELECT 3, 'guard', table_name, NULL, finding || ': starts over its rows are busy', remedy, 'SELECT * FROM lease.guard_findings'
       FROM lease.stopping_findings())
    UNION ALL
    (SELECT 3.2, 'open_result', kind || '/' || lease, NULL,
            format('the run is over, but its transaction in %s is still open and blocks edits: resume or end that session', session),
            coalesce('SELECT pg_terminate_backend(' || pid || ')', 'SELECT * FROM pg_prepared_xacts'), 'SELECT * FROM lease.open_results()'
       FROM lease.open_results() LIMIT 6)
    UNION ALL
    -- Vacuum keeps every row version that one of these might still see, and all that is updated often grows slow.
    (SELECT 4, 'old_transaction', 'pid ' || pid, xact_start, format('%s of %s has been %s, which blocks vacuum', coalesce(nullif(application_name, ''), backend_type), usename, state),
            format('SELECT pg_terminate_backend(%s)', pid), 'SELECT * FROM pg_stat_activity ORDER BY xact_start'
       FROM pg_catalog.pg_stat_activity
      WHERE datname = current_database() AND (backend_xmin IS NOT NULL OR backend_xid IS NOT NULL) AND backend_type <> 'autovacuum worker'
        AND xact_start < statement_timestamp() - interval '5 minutes'
      ORDER BY xact_start LIMIT 6)
    UNION ALL
    (SELECT 5, 'standby', 'pid ' || pid, NULL, format('a standby (%s) runs a query that is %s transactions old, which blocks vacuum', application_name, age(backend_xmin)),
            'SELECT * FROM pg_stat_activity ORDER BY xact_start -- on that standby', 'SELECT * FROM pg_stat_replication'
       FROM pg_catalog.pg_stat_activity WHERE backend_type = 'walsender' AND age(backend_xmin) > 1000000 ORDER BY age(backend_xmin) DESC LIMIT 6)
    UNION ALL
    (SELECT 6, 'prepared_transaction', gid, prepared, format('prepared by %s and never ended: it blocks vacuum and keeps its locks. End it with COMMIT PREPARED'
                                                             ' or ROLLBACK PREPARED, as its transaction manager decided', owner),
            format('SELECT * FROM pg_prepared_xacts WHERE gid = %L', gid), 'SELECT * FROM pg_prepared_xacts'
       FROM pg_catalog.pg_prepared_xacts WHERE database = current_database() AND prepared < statement_timestamp() - interval '5 minutes' ORDER BY prepared LIMIT 6)
    UNION ALL
    (SELECT 7, 'replication_slot', slot_name::text, NULL, 'the slot is inactive: it retains dead rows and write-ahead log until the disk is full.'
                                                          ' If its reader is gone for good, use pg_drop_replication_slot',
            format('SELECT * FROM pg_replication_slots WHERE slot_name = %L', slot_name), 'SELECT * FROM pg_replication_slots'
       FROM pg_catalog.pg_replication_slots WHERE NOT active AND NOT temporary ORDER BY slot_name LIMIT 6)
    UNION ALL
    (SELECT 8, 'case', kind || '/' || lease, CASE WHEN what <> 'lapsed' THEN claimed_at   -- only the journal keeps the expiry of a reaped run
                                                  ELSE (SELECT t.lease_until FROM lease.timeline AS t WHERE t.subject = c.lease AND t.kind = c.kind AND t.event = 'lapsed'
                                                         ORDER BY t.number DESC LIMIT 1) END,
            CASE what WHEN 'lapsed' THEN format('%s stopped renewing, and the run was not restarted%s', holder, coalesce('; ' || r.advice,
                        ': start it again or resolve it. To skip the effects that a recurring run has committed, ''leasectl retry'' it first'))
                      ELSE format('claimed by %s before fencing: an operator must resolve it', holder) END,
            coalesce(r.command, 'leasectl cases ' || lease.shell_word(kind || '/' || lease)), 'leasectl cases'
       FROM old_case AS c
       LEFT JOIN LATERAL (SELECT x.advice, x.command FROM run_problem AS x
                           WHERE x.kind = c.kind AND x.lease = c.lease
                             AND (x.problem = 'unfinished' OR x.problem = 'failed' AND EXISTS (
                                    SELECT FROM lease.run_work AS w WHERE w.kind = c.kind AND w.lease = c.lease AND w.job IS NOT NULL))) AS r ON true)
    UNION ALL
    (SELECT 8.1, problem, kind || '/' || lease, since, advice, command, 'leasectl jobs'
       FROM run_problem WHERE problem = 'blocked' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 8.7, problem, kind || '/' || lease, since, advice, command, 'leasectl jobs'
       FROM (SELECT *, row_number() OVER (PARTITION BY kind, split_part(lease, '/', 1) ORDER BY lease) AS place
               FROM run_problem WHERE problem = 'owed') AS r
      ORDER BY place, since LIMIT 6)   -- so that one job's backlog hides no other job
    UNION ALL
    (SELECT 8.8, problem, kind || '/' || lease, since, advice, command, 'leasectl jobs'
       FROM run_problem WHERE problem = 'late_change' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 8.9, problem, kind || '/' || lease, since, advice, command, 'leasectl jobs'
       FROM run_problem WHERE problem = 'unprotected' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 8.3, problem, kind || '/' || lease, since, advice, command, 'leasectl jobs'
       FROM run_problem WHERE problem = 'overdue' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 8.4, problem, kind || '/' || lease, since, advice, command, 'leasectl jobs'
       FROM run_problem WHERE problem = 'refused' ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 8.5, problem, kind || '/' || lease, since, advice, command, 'leasectl jobs'
       FROM run_problem AS r
      WHERE problem = 'unfinished' AND NOT EXISTS (SELECT FROM old_case AS c WHERE c.kind = r.kind AND c.lease = r.lease)
      ORDER BY since LIMIT 6)
    UNION ALL
    (SELECT 8.6, problem, kind || '/' || lease, since, advice, command, 'leasectl jobs'
       FROM run_problem WHERE problem = 'failed' ORDER BY since DESC LIMIT 6)
    UNION ALL
    (SELECT 9, 'waiting', kind || '/' || lease, since, format('%s is queued to start it: %s', holder, coalesce(held_by || ' blocks it', behind || ' is ahead in the queue', CASE WHEN waits_for_room THEN 'its kind is at --max-held' END, 'another session has locked a row')),
            coalesce('leasectl show ' || lease.shell_word(held_by), 'leasectl line'), 'leasectl line'
       FROM lease.line WHERE since < statement_timestamp() - interval '5 minutes' ORDER BY since LIMIT 6)
    UNION ALL
    -- More than half of their time has passed, and a quarter of an hour is left; or they have waited for a day.
    (SELECT 10, 'parked_edit', type || '/' || id, asked_at, format('the edit by %s expires at %s unless %s first', editor,
                                                                  to_char(expires_at AT TIME ZONE 'UTC', 'HH24:MI:SS"Z"'), coalesce(held_by || ' ends', 'the row is unlocked')),
            coalesce('leasectl show ' || lease.shell_word(held_by), 'leasectl edits'), 'leasectl edits'
       FROM lease.parked_edits
      WHERE expires_at < statement_timestamp() + interval '15 minutes' AND expires_at - statement_timestamp() < statement_timestamp() - asked_at
         OR asked_at < statement_timestamp() - interval '1 day'
      ORDER BY expires_at LIMIT 6)
    UNION ALL
    -- Those that nobody dealt with, of the last day; of more than a thousand, the newest.
    (SELECT 11, 'dead_letters', origin_topic, min(at), format('%s could not be identified (%s), the last at %s', CASE count(*) WHEN 1 THEN 'a message' ELSE count(*) || ' messages' END, reason,
                                                             to_char(max(at) AT TIME ZONE 'UTC', 'HH24:MI:SS"Z"')),
            'leasectl dlq ls --code ' || reason, 'leasectl dlq ls'
       FROM (SELECT * FROM lease.dead_letters ORDER BY number DESC LIMIT 1000) AS last
      WHERE state = 'open' AND at > statement_timestamp() - interval '1 day' GROUP BY origin_topic, reason ORDER BY min(at) LIMIT 6)
    UNION ALL
    (SELECT 12, 'dead', kind, min(ended_at), format('%s died, most recently %s/%s; ''leasectl show'' gives the errors', CASE count(*) WHEN 1 THEN 'an item' WHEN 1000 THEN '1000 or more items' ELSE count(*) || ' items' END, kind,
                                                   (array_agg(lease ORDER BY ended_at DESC))[1]),
            format('leasectl retry --kind %s --dry-run', kind), 'leasectl ls --state dead'
       FROM (SELECT l.* FROM lease.kinds AS k,   -- a thousand of each kind, so that none hides another
                    LATERAL (SELECT * FROM lease.leases WHERE state = 'dead' AND kind = k.kind AND dismissed_at IS NULL LIMIT 1000) AS l) AS last
      GROUP BY kind ORDER BY min(ended_at) LIMIT 6)
    UNION ALL
    -- What was not looked at is told, too.
    (SELECT 13, 'not_visible', 'transactions', NULL, format('%s cannot see the age of other sessions'' transactions', current_user), format('GRANT pg_read_all_stats TO %I', current_user), NULL
      WHERE NOT pg_has_role(current_user, 'pg_read_all_stats', 'USAGE'))

  ) AS p) AS q
 ORDER BY q.rank, q.n
 LIMIT $1::bigint
