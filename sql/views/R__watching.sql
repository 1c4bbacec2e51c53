SET LOCAL ROLE lease_owner;

-- What /metrics shows of the database (coordinator/monitor/survey.c): a row is a series, by the metric's name and its labels. Values are in the small unit of the
-- metric: ms where it is shown in seconds. What is missing here is shown by nobody, so each metric has a row even when there is nothing to count.

-- Cheap however much there is: by indexes, over what waits alone. (The clock is the statement's where an index is searched by it.)
CREATE OR REPLACE VIEW lease.watched_state AS
  WITH progress AS (
    SELECT coalesce((SELECT published FROM lease.relay_progress ORDER BY no DESC LIMIT 1), 0) AS published
  ), waiter AS (
    SELECT kind, asked_at FROM lease.waiter WHERE open_until >= clock_timestamp()
  ), cases AS MATERIALIZED (
    SELECT what, count(*) AS value FROM lease.open_cases GROUP BY what
  ), died AS MATERIALIZED (
    SELECT kind, count(*) FILTER (WHERE ended_at > statement_timestamp() - interval '1 hour') AS value, count(*) AS total,
           count(*) FILTER (WHERE code = 'refused') AS refused, count(*) FILTER (WHERE code = 'undecided') AS undecided,
           count(*) FILTER (WHERE code = 'returned') AS returned
      FROM (SELECT kind, ended_at, (health).code FROM lease.lease WHERE state = 'dead' AND dismissed_at IS NULL ORDER BY ended_at DESC LIMIT 100000) d GROUP BY kind
  ), jobs AS MATERIALIZED (
    SELECT kind, count(failed_at) AS failed, count(*) FILTER (WHERE is_overdue) AS overdue FROM lease.jobs GROUP BY kind
  ), named AS MATERIALIZED (   -- 100 of each problem, and 500 in all (METRIC_SERIES_MAX). Each job's oldest comes first, so none hides another.
    SELECT * FROM (SELECT kind || '/' || lease AS run, problem, progress, row_number() OVER (PARTITION BY problem ORDER BY of_job, since) AS no
                     FROM (SELECT kind, lease, problem, progress, since,
                                  row_number() OVER (PARTITION BY problem, kind, coalesce(job, lease) ORDER BY since) AS of_job
                             FROM (SELECT DISTINCT kind, lease, job, problem, progress, since FROM lease.run_problems
                                   UNION ALL   -- An item's name may be a file's or a payee's, and /metrics needs no login.
                                   SELECT kind, CASE mode WHEN 'run' THEN lease ELSE '*' END, NULL, 'overdue', NULL, min(since)
                                     FROM lease.overdue_grants g
                                    WHERE NOT EXISTS (SELECT FROM lease.jobs j WHERE j.kind = g.kind AND j.lease = g.lease AND j.is_overdue)
                                    GROUP BY 1, 2
                                   UNION ALL SELECT kind, lease, NULL, 'unsent', NULL, since FROM lease.unsent_periods) every) r) p
     WHERE no <= 100 ORDER BY no LIMIT 500
  )
  SELECT 'lease_journal_unpublished_rows' AS metric, NULL::text AS first_label, NULL::text AS second_label,
         (SELECT count(*) FROM (SELECT FROM lease.journal j WHERE j.number > p.published ORDER BY j.number LIMIT 100000) AS first) AS value FROM progress p
  UNION ALL
  SELECT 'lease_journal_unpublished_seconds', NULL, NULL,
         coalesce((SELECT greatest(extract(epoch FROM clock_timestamp() - j.at) * 1000, 0)::bigint FROM lease.journal j WHERE j.number > p.published ORDER BY j.number LIMIT 1), 0) FROM progress p
  UNION ALL
  SELECT 'lease_state_incomplete_seconds', NULL, NULL,
         coalesce((SELECT extract(epoch FROM clock_timestamp() - s.since) * 1000 FROM lease.stalls s WHERE s.problem = 'state_incomplete'), 0)::bigint
  UNION ALL
  SELECT 'lease_starts_waiting', k.kind, NULL, (SELECT count(*) FROM waiter w WHERE w.kind = k.kind) FROM lease.kind k WHERE k.mode = 'run'
  UNION ALL
  SELECT 'lease_starts_waiting_seconds', NULL, NULL, coalesce((SELECT extract(epoch FROM clock_timestamp() - min(w.asked_at)) * 1000 FROM waiter w), 0)::bigint
  UNION ALL
  SELECT 'lease_edits_parked', NULL, NULL, (SELECT count(*) FROM lease.parked_edit)
  UNION ALL
  SELECT 'lease_edits_parked_seconds', NULL, NULL, coalesce((SELECT extract(epoch FROM clock_timestamp() - min(e.asked_at)) * 1000 FROM lease.parked_edit e), 0)::bigint
  UNION ALL
  SELECT 'lease_cases', w.what, NULL, coalesce(n.value, 0)
    FROM (VALUES ('unfenced'), ('extended'), ('lapsed')) w (what) LEFT JOIN cases n USING (what)
  UNION ALL
  SELECT 'lease_items_unclaimed_seconds', k.kind, NULL, coalesce(extract(epoch FROM clock_timestamp() - s.since) * 1000, 0)::bigint
    FROM lease.kind k LEFT JOIN lease.stalls s ON s.problem = 'no_worker' AND s.subject = k.kind WHERE k.mode = 'pool'
  UNION ALL
  SELECT m.metric, k.kind, NULL, coalesce(m.value, 0)
    FROM lease.kind k LEFT JOIN jobs n USING (kind), LATERAL (VALUES ('lease_runs_failed', n.failed), ('lease_runs_overdue', n.overdue)) m (metric, value)
   WHERE k.mode = 'run'
  UNION ALL
  SELECT 'lease_run_problem', run, problem, 1 FROM named
  UNION ALL
  (SELECT DISTINCT 'lease_application_problem', subject, problem, 1 FROM lease.outbox_problems WHERE problem <> 'name_shared' ORDER BY 3, 2 LIMIT 500)
  UNION ALL
  -- /metrics needs no login, and a job's position may be a payee.
  SELECT DISTINCT 'lease_run_progress_info', run, split_part(progress, ', at ', 1), 1 FROM named WHERE progress <> ''
  UNION ALL
  SELECT 'lease_transfers_stopped', n.kind, m.problem, m.value
    FROM died n, LATERAL (VALUES ('transfer_refused', n.refused), ('transfer_undecided', n.undecided),
                                 ('transfer_returned', n.returned)) m (problem, value)
   WHERE m.value > 0
  UNION ALL
  SELECT m.metric, b.kind, NULL, coalesce(m.value, 0)
    FROM lease.brakes b LEFT JOIN died n USING (kind),
         LATERAL (VALUES ('lease_items_died', n.value), ('lease_items_dead', n.total), ('lease_kind_braked', b.is_braked::int),
                         ('lease_kind_over_budget', b.is_over_budget::int)) m (metric, value);
COMMENT ON VIEW lease.watched_state IS 'Queue and case figures for /metrics, polled every few seconds.';

-- Looks at the leases that have not finished: asked so rarely that it takes a hundredth of one connection's time.
CREATE OR REPLACE VIEW lease.watched_leases AS
  WITH counted AS MATERIALIZED (
    SELECT kind, condition, count AS value FROM lease.count_leases(true)
  )
  SELECT 'lease_leases' AS metric, k.kind AS first_label, c.condition AS second_label, coalesce(n.value, 0) AS value
    FROM lease.kind k
    JOIN (SELECT DISTINCT mode, condition FROM lease.transition WHERE condition <> 'absent' UNION SELECT mode, 'lapsed' FROM lease.kind WHERE mode <> 'edit'
          UNION SELECT 'pool', 'resting') c USING (mode)
    LEFT JOIN counted n ON n.kind = k.kind AND n.condition = c.condition
   WHERE c.condition <> 'resting' OR n.value > 0;
COMMENT ON VIEW lease.watched_leases IS 'Lease counts by condition, for /metrics.';

-- The oldest transaction id that somebody may still want to see the past of: vacuum removes nothing that was deleted since. Whose it is and since when, only the
-- server's owner may see; how long it has stood there, whoever looks twice can tell. Autovacuum's own (without a user) hold nothing back.
CREATE OR REPLACE VIEW lease.vacuum_horizon AS
  SELECT x.xid::text AS xid, age(x.xid)::bigint AS transactions
    FROM (SELECT a.backend_xmin AS xid FROM pg_catalog.pg_stat_activity a
           WHERE a.pid <> pg_backend_pid() AND a.usesysid IS NOT NULL AND (a.datid IS NULL OR a.datname = current_database())
          UNION ALL
          SELECT a.backend_xid FROM pg_catalog.pg_stat_activity a WHERE a.pid <> pg_backend_pid() AND a.datname = current_database()
          UNION ALL
          SELECT s.xmin FROM pg_catalog.pg_replication_slots s
          UNION ALL
          SELECT p.transaction FROM pg_catalog.pg_prepared_xacts p WHERE p.database = current_database()) x
   WHERE x.xid IS NOT NULL
   ORDER BY age(x.xid) DESC
   LIMIT 1;
COMMENT ON VIEW lease.vacuum_horizon IS 'The vacuum horizon: the oldest transaction id still needed, and its age in transactions.';

GRANT SELECT ON lease.watched_state, lease.watched_leases, lease.vacuum_horizon TO lease_coordinator, lease_reader;
RESET ROLE;
