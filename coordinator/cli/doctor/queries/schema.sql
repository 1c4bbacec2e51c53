-- What the schema itself says of its server and of guarded tables. $1 whether everything may be lost; $2 durable_storage.
SELECT c.condition, CASE WHEN a.is_accepted THEN 'ok' ELSE 'problem' END, CASE WHEN a.is_accepted THEN c.seen ELSE c.refusal END, c.hint
  FROM lease.server_conditions c,
       LATERAL (SELECT c.is_met OR c.is_durability AND ($1::boolean OR $2::boolean AND c.condition <> 'synchronous_commit')) a (is_accepted)
UNION ALL     -- as lease.next_numbers refuses it
SELECT 'last decision', CASE WHEN j.at - clock_timestamp() > s.clock_back_max THEN 'problem' ELSE 'ok' END,
       CASE WHEN j.at > clock_timestamp() THEN format('the database''s clock is %s behind it', j.at - clock_timestamp()) ELSE format('%s s ago', floor(extract(epoch FROM clock_timestamp() - j.at))) END,
       'nothing is decided until the clock has caught up: set the server''s clock'
  FROM lease.settings s CROSS JOIN (SELECT t.at FROM lease.timeline t ORDER BY t.number DESC LIMIT 1) j
UNION ALL
SELECT 'retention', 'warning', 'lease.state keeps the records of purged leases', 'rebuild any topic gates with this version, then: UPDATE lease.setting SET expire_state = true'
  FROM lease.settings s WHERE NOT s.expire_state
UNION ALL
SELECT 'workers', 'warning', format('%s items are ready, but no worker claims them', s.subject), 'start a worker of that kind, or check its log'
  FROM lease.stalls s WHERE s.problem = 'no_worker' AND s.since < statement_timestamp() - interval '1 minute'
UNION ALL
SELECT 'relay', 'warning', 'decisions have been unpublished for more than 10 s', 'start a coordinator, or check its /readyz and log'
  FROM lease.relay_status r WHERE r.oldest_unpublished_at < statement_timestamp() - interval '10 seconds'
UNION ALL
SELECT 'guard', 'warning', format('%s: %s%s', f.table_name, f.finding, CASE WHEN f.stops_starts THEN '; no run can cover its rows' ELSE '' END), f.remedy FROM lease.guard_findings f
UNION ALL
SELECT 'guard', 'ok', CASE count(*) WHEN 0 THEN 'no table of the coordinator''s own database is guarded' ELSE format('%s guarded tables, all intact', count(*)) END, NULL
  FROM lease.guarded_tables HAVING NOT EXISTS (SELECT FROM lease.guard_findings)
