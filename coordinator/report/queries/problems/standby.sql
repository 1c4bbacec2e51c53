SELECT 'pid ' || pid AS subject, NULL AS since,
       format('a standby (%s) runs a query that is %s transactions old, which blocks vacuum', application_name, age(backend_xmin))
         AS cause, NULL AS command,
       lease.choice('to find the query', 'SELECT * FROM pg_stat_activity ORDER BY xact_start -- on that standby') AS choices
  FROM pg_catalog.pg_stat_activity WHERE backend_type = 'walsender' AND age(backend_xmin) > 1000000
 ORDER BY age(backend_xmin) DESC
