SELECT kind AS subject, CASE WHEN NOT is_allowed THEN first_at END AS since,
       format('the outbox of %s is not forwarded: %s', name, cause) AS cause, 'SELECT * FROM lease.outbox_sources' AS command,
       lease.choice('to compare it with the other outboxes', 'SELECT * FROM lease.outbox_sources')
       || CASE problem
            WHEN 'stranger' THEN lease.choice('if both share their files', 'leasectl outbox allow ' || target,
                                              'files that the other outbox''s application still uses, if they do not')
            WHEN 'elsewhere' THEN '[]'
            ELSE lease.choice('if its database was restored, or has failed over', 'leasectl recover --actor NAME --reason TEXT') END
       || CASE WHEN problem IN ('copy', 'clone', 'elsewhere')
               THEN lease.choice('if its database was moved, and the original is gone', 'leasectl outbox allow --move ' || target,
                                 'the original''s files, or sends its transfers twice, if this is only a copy')
               ELSE '[]' END AS choices
  FROM lease.outbox_sources, LATERAL (SELECT kind || ' --actor NAME --reason TEXT') AS t (target)
 WHERE problem NOT IN ('waiting', 'unadopted') AND seen_at > statement_timestamp() - interval '1 minute' ORDER BY 2, 1
