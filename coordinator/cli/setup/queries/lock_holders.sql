-- The transactions of other sessions that have a lock which the scripts in $1 need. With $2, any lock of Leasehold's counts,
-- and so does autovacuum, which otherwise is expected to give way.
-- $3 has only the transactions to look for, or is NULL. Returns them as an array, and describes their sessions.
WITH named AS (
  SELECT coalesce(i.indrelid, c.oid) AS relation, found[1] LIKE 'CREATE%INDEX%' AS allows_readers
    FROM regexp_matches($1::text, '^(ALTER TABLE|DROP TABLE|DROP INDEX|DROP VIEW|CREATE OR REPLACE VIEW|CREATE (?:UNIQUE )?INDEX \w+ ON)'
                                  ' (?:IF EXISTS )?lease\.(\w+)', 'gn') found
    JOIN pg_catalog.pg_class c ON c.relname = found[2] AND c.relnamespace = to_regnamespace('lease')
    LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = c.oid),
holder AS (
  SELECT DISTINCT l.virtualtransaction, l.pid
    FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_database d ON d.oid = l.database AND d.datname = current_database()
   WHERE l.granted AND l.pid IS DISTINCT FROM pg_backend_pid() AND l.mode <> 'SIReadLock'
     AND ($3::text IS NULL OR l.virtualtransaction = ANY ($3::text::text[]))
     AND (l.locktype = 'advisory' AND l.classid = 1279611205 AND l.objid = 21
          OR EXISTS (SELECT FROM named n WHERE n.relation = l.relation AND NOT (n.allows_readers AND l.mode IN ('AccessShareLock', 'RowShareLock')))
          OR $2::text::boolean AND l.relation IN (SELECT c.oid FROM pg_catalog.pg_class c WHERE c.relnamespace = to_regnamespace('lease'))))
SELECT array_agg(h.virtualtransaction)::text,
       string_agg(CASE WHEN h.pid IS NULL THEN 'a prepared transaction'
                       ELSE format('process %s (%s)', h.pid, concat_ws(', ', nullif(a.application_name, ''),
                                   coalesce('login ' || a.usename, 'autovacuum'), 'from ' || host(a.client_addr))) END, ' and ' ORDER BY h.pid)
  FROM holder h LEFT JOIN pg_catalog.pg_stat_activity a ON a.pid = h.pid
 WHERE $2::text::boolean OR a.pid IS NULL OR a.usesysid IS NOT NULL
