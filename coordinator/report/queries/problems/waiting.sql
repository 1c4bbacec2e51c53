SELECT kind || '/' || lease AS subject, since,
       format('%s is queued to start it: %s', holder,
              coalesce(held_by || ' blocks it', behind || ' is ahead in the queue',
                       CASE WHEN waits_for_room THEN 'its kind is at --max-held' END, 'another session has locked a row')) AS cause,
       NULL AS command,
       lease.choice('to see what it waits for', coalesce('leasectl show ' || lease.shell_word(held_by), 'leasectl line')) AS choices
  FROM lease.line WHERE since < statement_timestamp() - interval '5 minutes' ORDER BY since, subject
