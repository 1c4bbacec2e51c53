SELECT kind AS subject, braked_at AS since,
       concat(failures, ' grants in a row have failed, so only one lease at a time is tried until one finishes',
              (SELECT '; last error: ' || left(e.error, 300) FROM lease.errors AS e
                WHERE e.kind = b.kind AND e.number > (SELECT number - 100000 FROM lease.timeline ORDER BY number DESC LIMIT 1)
                ORDER BY e.number DESC LIMIT 1)) AS cause, NULL AS command,
       lease.choice('to list the items that wait', 'leasectl ls --state ready --kind ' || kind) AS choices
  FROM lease.brakes AS b WHERE is_braked ORDER BY braked_at, kind
