-- More than half of their time has passed, and a quarter of an hour is left; or they have waited for a day.
SELECT type || '/' || id AS subject, asked_at AS since,
       format('the edit by %s expires at %s unless %s first', editor, to_char(expires_at AT TIME ZONE 'UTC', 'HH24:MI:SS"Z"'),
              coalesce(held_by || ' ends', 'the row is unlocked')) AS cause, NULL AS command,
       lease.choice('to see what it waits for', coalesce('leasectl show ' || lease.shell_word(held_by), 'leasectl edits')) AS choices
  FROM lease.parked_edits
 WHERE expires_at < statement_timestamp() + interval '15 minutes'
       AND expires_at - statement_timestamp() < statement_timestamp() - asked_at
    OR asked_at < statement_timestamp() - interval '1 day'
 ORDER BY expires_at, subject
