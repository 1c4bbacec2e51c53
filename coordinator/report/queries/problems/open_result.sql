SELECT kind || '/' || lease AS subject, NULL AS since,
       format('the run is over, but its transaction in %s is still open and blocks edits: resume or end that session',
              session) AS cause, NULL AS command,
       CASE WHEN pid IS NULL THEN lease.choice('to find the prepared transaction', 'SELECT * FROM pg_prepared_xacts')
            ELSE lease.choice('if its process will not resume', format('SELECT pg_terminate_backend(%s)', pid),
                              'what that session has not committed') END AS choices
  FROM lease.open_results() ORDER BY 1
