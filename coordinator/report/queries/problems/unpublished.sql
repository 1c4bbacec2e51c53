SELECT 'journal' AS subject, oldest_unpublished_at AS since,
       'decisions are not published, so no items are granted; last relay leader: ' || coalesce(owner, 'none') AS cause,
       NULL AS command, lease.choice('to see how many wait', 'leasectl lag') AS choices
  FROM lease.relay_status WHERE oldest_unpublished_at < statement_timestamp() - interval '10 seconds'
