SELECT kind || '/' || lease AS subject, since,
       format('some of its transfers are still waiting: check the outbox''s forwarder, the workers of the kind %s, and their log. If the period was redone, they wait for its new approval', sends) AS cause,
       NULL AS command, lease.choice('to see who is not paid', 'leasectl transfer ls ' || lease.shell_word(kind || '/' || lease)) AS choices
  FROM lease.unsent_periods ORDER BY since
