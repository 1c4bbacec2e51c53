-- What the server's own catalogue tells a doctor, before anything is known of a schema: check, state, what was seen, what to do.
-- $1 whether everything may be lost; $2 connections that a coordinator takes.
-- Without pg_read_all_stats a login sees no more of others' sessions than that they are there.
WITH session AS (
  SELECT count(a.datid) AS taken, count(a.datid) FILTER (WHERE a.backend_start IS NULL) AS hidden FROM pg_catalog.pg_stat_activity a
), old AS (       -- ours end within 30 seconds; what is open for longer keeps vacuum from all that was deleted since
  SELECT o.who, o.since, o.remedy
    FROM (SELECT format('session %s (%s)', a.pid, coalesce(nullif(a.application_name, ''), a.usename)), a.xact_start, format('SELECT pg_terminate_backend(%s)', a.pid)
            FROM pg_catalog.pg_stat_activity a WHERE a.backend_type = 'client backend'
          UNION ALL
          SELECT format('the prepared transaction %L', p.gid), p.prepared, format('ROLLBACK PREPARED %L', p.gid) FROM pg_catalog.pg_prepared_xacts p) AS o (who, since, remedy)
   WHERE o.since < clock_timestamp() - interval '5 minutes' ORDER BY o.since LIMIT 1
), standby AS (
  SELECT count(*) AS there, count(*) FILTER (WHERE r.sync_state IN ('sync', 'quorum')) AS synchronous, count(*) FILTER (WHERE r.state IS NULL) AS hidden,
         current_setting('synchronous_standby_names') AS names
    FROM pg_catalog.pg_stat_replication r
), room AS (
  SELECT current_setting('max_connections')::int AS most, current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int - s.taken AS free
    FROM session s
)
SELECT 'version', CASE WHEN current_setting('server_version_num')::int >= 140000 THEN 'ok' ELSE 'problem' END,
       'PostgreSQL ' || current_setting('server_version'), 'Leasehold needs PostgreSQL 14 or later'
UNION ALL
SELECT 'connections', CASE WHEN r.free >= $2::int THEN 'ok' ELSE 'problem' END, format('%s of %s are free, a coordinator needs %s', r.free, r.most, $2::int),
       'raise max_connections, or close other connections'
  FROM room r
UNION ALL
SELECT 'login', CASE WHEN u.too_much = '' THEN 'ok' ELSE 'warning' END, current_user || CASE WHEN u.too_much = '' THEN '' ELSE ' has more privileges than a coordinator needs: ' || u.too_much END,
       'give the coordinator its own login that is a member of lease_coordinator only'
  FROM (SELECT concat_ws(', ', CASE WHEN r.rolsuper THEN 'SUPERUSER' END, CASE WHEN r.rolcreaterole THEN 'CREATEROLE' END, CASE WHEN r.rolcreatedb THEN 'CREATEDB' END,
                         CASE WHEN r.rolreplication THEN 'REPLICATION' END, CASE WHEN r.rolbypassrls THEN 'BYPASSRLS' END) AS too_much
          FROM pg_catalog.pg_roles r WHERE r.rolname = current_user) u
UNION ALL
SELECT 'old transactions', CASE WHEN o.who IS NULL THEN 'ok' ELSE 'warning' END,
       CASE WHEN o.who IS NOT NULL THEN format('%s has had one open for %s', o.who, date_trunc('second', clock_timestamp() - o.since))
            WHEN s.hidden > 0 THEN format('none visible; %s sessions are hidden from this login (pg_read_all_stats shows them)', s.hidden)
            ELSE 'none' END,
       format('it blocks vacuum: wait for it to end, or %s', o.remedy)
  FROM session s LEFT JOIN old o ON true
UNION ALL
SELECT 'standby', CASE WHEN s.names = '' AND NOT $1::boolean THEN 'warning' WHEN s.names <> '' AND s.synchronous = 0 AND s.hidden = 0 THEN 'problem' ELSE 'ok' END,
       CASE WHEN s.names = '' THEN format('%s attached, none is synchronous', s.there)
            WHEN s.hidden > 0 THEN format('%s attached; which are synchronous is hidden from this login (pg_read_all_stats shows it)', s.there)
            ELSE format('%s attached, %s synchronous', s.there, s.synchronous) END,
       CASE WHEN s.names = '' THEN 'a failover would lose the last decisions: set synchronous_standby_names'
            ELSE format('every commit waits for one of %s: restart it, or remove it from synchronous_standby_names', s.names) END
  FROM standby s
