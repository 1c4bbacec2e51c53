-- Vacuum keeps every row version that one of these might still see, and all that is updated often grows slow.
SELECT 'pid ' || pid AS subject, xact_start AS since,
       format('%s of %s has been %s, which blocks vacuum', coalesce(nullif(application_name, ''), backend_type), usename, state)
         AS cause, NULL AS command,
       lease.choice('if the transaction is not needed', format('SELECT pg_terminate_backend(%s)', pid),
                    'what that session has not committed') AS choices
  FROM pg_catalog.pg_stat_activity
 WHERE datname = current_database() AND (backend_xmin IS NOT NULL OR backend_xid IS NOT NULL)
   AND backend_type <> 'autovacuum worker' AND xact_start < statement_timestamp() - interval '5 minutes'
 ORDER BY xact_start
