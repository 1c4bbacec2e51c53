SELECT gid AS subject, prepared AS since,
       format('prepared by %s and never ended: it blocks vacuum and keeps its locks', owner) AS cause, NULL AS command,
       lease.choice('to inspect it', format('SELECT * FROM pg_prepared_xacts WHERE gid = %L', gid))
       || lease.choice('if its transaction manager decided to commit', format('COMMIT PREPARED %L', gid))
       || lease.choice('if its transaction manager decided to roll back', format('ROLLBACK PREPARED %L', gid),
                       'the transaction''s writes') AS choices
  FROM pg_catalog.pg_prepared_xacts
 WHERE database = current_database() AND prepared < statement_timestamp() - interval '5 minutes' ORDER BY prepared
