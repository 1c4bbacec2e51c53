SET LOCAL ROLE lease_owner;

CREATE OR REPLACE VIEW lease.outbox_sources AS
  SELECT s.kind, s.name, s.place, s.origin, s.server, s.mark, s.is_allowed, s.problem, a.cause || a.commands AS advice, s.first_at,
         s.seen_at, a.cause
    FROM lease.outbox_source s
    LEFT JOIN LATERAL (   -- `advice` is for a forwarder's log, which takes 511 bytes; `leasectl stuck` has the choices
         SELECT CASE s.problem
           WHEN 'waiting' THEN 'it is on another server now, and is forwarded once the former one has been silent for 30 s'
           WHEN 'behind' THEN 'it has lost commits, so it may refer to files that have been deleted since, or lack transfers that were sent. If it is a copy, stop its '
                              || 'forwarder and its workers'
           WHEN 'elsewhere' THEN 'it is on another server and at another address now, so it may be a copy. If it is one, stop its forwarder and its workers'
           WHEN 'unadopted' THEN 'another Leasehold installation has forwarded its transfers, and this one does not know which of '
                                 || 'them were refused or paused'
           WHEN 'stranger' THEN 'another outbox feeds this kind, and their workers would delete each other''s files. Give it its own kind'
           ELSE 'it is a copy of an outbox, and would have the original''s files deleted or its transfers sent twice. Stop its '
                || 'forwarder and its workers, or give it its own Leasehold' END,
                CASE s.problem
           WHEN 'waiting' THEN ''
           WHEN 'unadopted' THEN '. If that installation is gone, run ''leasectl recover'''
           WHEN 'behind' THEN '. After a restore or a failover, run ''leasectl recover'''
           WHEN 'elsewhere' THEN '. If it has replaced the original, as in a failover, run ''leasectl outbox allow ' || s.kind || ' --move'''
           WHEN 'stranger' THEN ', or if both share their files, run ''leasectl outbox allow ' || s.kind || ''''
           ELSE '. After a restore, run ''leasectl recover''; after a move, ''leasectl outbox allow ' || s.kind
                || ' --move''' END COLLATE "default") a (cause, commands) ON s.problem IS NOT NULL;
COMMENT ON VIEW lease.outbox_sources IS 'The outboxes that feed each kind, and those that are held.';

CREATE OR REPLACE VIEW lease.outbox_items AS
  SELECT s.kind, s.lease, s.serial, l.state, l.since AS granted_at, b.bundle, s.earlier_serial, s.earlier_granted_at
    FROM lease.item_serial s
    LEFT JOIN LATERAL (SELECT x.bundle FROM lease.bundled_item x WHERE x.lease = s.lease AND x.kind = s.kind LIMIT 1) b ON true
    JOIN LATERAL (SELECT x.state, x.since FROM lease.lease x WHERE x.kind = s.kind AND x.lease = coalesce(b.bundle, s.lease) LIMIT 1) l ON true;
COMMENT ON VIEW lease.outbox_items IS 'The items that an outbox requested, with their last grant, if any, and that of an earlier request for the name.';

CREATE OR REPLACE VIEW lease.installation AS
  SELECT i.installed_at, CASE WHEN f.is_called THEN f.last_value ELSE 0 END AS last_fence,
         ARRAY(SELECT a.place FROM lease.adopted_outbox a) AS adopted_places, i.forgot_at
    FROM lease.identity i, lease.fence f;
COMMENT ON VIEW lease.installation IS 'When this installation was made, its highest fence, the outboxes that it has adopted, and until when it may lack decisions.';

-- An idle forwarder announces each kind every 10 s. Silence proves nothing while the coordinators do not decide. The
-- forwarder of a held copy does not count beside the original's. A kind that nobody has declared is expected for a week.
CREATE OR REPLACE VIEW lease.outbox_problems AS
  WITH live AS (SELECT * FROM lease.outbox_sources WHERE seen_at > statement_timestamp() - interval '1 minute')
  SELECT 'no_forwarder' AS problem, k.kind AS subject, s.seen_at AS since,
         format('no forwarder%s has been heard %s, so no row of its outbox is sent: start one, or check its log',
                ' of ' || k.outbox_of, CASE WHEN s.seen_at IS NULL THEN 'yet' ELSE 'for a minute' END) COLLATE "default" AS cause
    FROM lease.kind k,
         LATERAL (SELECT max(x.seen_at) AS seen_at FROM lease.outbox_source x WHERE x.kind = k.kind AND x.is_allowed) s
   WHERE k.mode = 'pool'
     AND NOT EXISTS (SELECT FROM live x WHERE x.kind = k.kind AND (x.is_allowed OR s.seen_at IS NULL OR x.problem = 'waiting'))
     AND (k.outbox_of IS NOT NULL OR s.seen_at > greatest(statement_timestamp() - interval '7 days', k.outbox_left_at)
          OR k.kind IN (SELECT h.result #>> '{transfers,kind}' FROM lease.period_history h
                         WHERE h.result ? 'transfers' AND h.changed_at > greatest(statement_timestamp() - interval '7 days', k.outbox_left_at)
                           AND h.changed_at < statement_timestamp() - interval '1 minute'))
     AND NOT EXISTS (   -- A running forwarder needs a moment to notice a kind that its file has gained.
           SELECT FROM lease.kind_setup added JOIN lease.kind_setup older USING (application, database)
                  JOIN live x ON x.kind = older.kind AND x.is_allowed
            WHERE added.kind = k.kind AND added.added_at > statement_timestamp() - interval '1 minute')
     AND EXISTS (SELECT FROM lease.heartbeat h WHERE h.at > statement_timestamp() - interval '30 seconds')
     AND NOT EXISTS (SELECT FROM lease.outage o WHERE o.until > statement_timestamp() - interval '30 seconds'
                                                  AND o.until - o.since > interval '30 seconds')
  UNION ALL
  SELECT 'outbox_held', kind, first_at, cause FROM live WHERE problem NOT IN ('waiting', 'unadopted')
  UNION ALL
  SELECT 'not_adopted', kind, first_at, format('the outbox of %s is not forwarded: %s', name, cause) FROM live
   WHERE problem = 'unadopted' AND place NOT IN (SELECT a.place FROM lease.adopted_outbox a)
  UNION ALL
  SELECT 'not_adopted', f.subject, f.first_at,
         format('its database remembers fence %s, and this installation has issued only %s, so jobs, guards and gates reject its '
                'leases as stale. Another installation has served that database, as before Leasehold was installed anew',
                f.fence, i.last_fence)
    FROM lease.foreign_fence f, lease.installation i
   WHERE f.fence > i.last_fence AND f.seen_at > statement_timestamp() - interval '40 days'   -- a monthly job's next call
  UNION ALL
  SELECT p.problem, s.kind, NULL, p.cause
    FROM lease.outbox_source s,
         LATERAL (VALUES ('outbox_refused', s.refused > 0, format('the coordinator has refused %s rows of the outbox of %s', s.refused, s.name)),
                         ('outbox_backlog', s.late_ms > 300000 AND NOT (SELECT k.is_paused FROM lease.kind k WHERE k.kind = s.kind),
                          format('a row of the outbox of %s has been due for %s min', s.name, s.late_ms / 60000))) p (problem, holds, cause)
   WHERE p.holds AND s.is_allowed AND s.problem IS NULL AND s.seen_at > statement_timestamp() - interval '1 minute'
  UNION ALL
  SELECT f.problem, f.subject, f.since, f.cause FROM lease.application_fault f
   WHERE f.problem <> 'name_taken' OR NOT EXISTS (   -- An operator may have started a period over in that database.
           SELECT FROM lease.period_history h
            WHERE h.job = split_part(f.subject, '/', 2) AND h.kind = split_part(f.subject, '/', 1) AND h.place = f.database AND NOT h.is_retired);
COMMENT ON VIEW lease.outbox_problems IS 'What keeps applications'' outboxes and jobs from working, as their forwarders, jobs and deployments have said.';

CREATE OR REPLACE VIEW lease.deleters AS
  SELECT d.kind, lease.finding_in(d.cause) AS code, lease.without_finding(d.cause) AS cause, d.started_at FROM lease.deleter d;
COMMENT ON VIEW lease.deleters IS 'The kinds whose workers delete files, and what a check has found in the last one that started.';

GRANT SELECT ON lease.deleters, lease.installation, lease.outbox_problems TO lease_coordinator, lease_reader;
GRANT SELECT ON lease.outbox_sources, lease.outbox_items TO lease_coordinator, lease_reader;
RESET ROLE;
