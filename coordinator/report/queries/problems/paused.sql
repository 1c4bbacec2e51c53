SELECT k.kind AS subject, t.at AS since,
       concat('no leases are granted', '; paused by ' || (t.operator ->> 'actor'), ': ' || (t.operator ->> 'reason')) AS cause,
       CASE k.pause_cause WHEN 'restore' THEN 'leasectl recover --plan' ELSE 'leasectl resume ' || k.kind END AS command,
       CASE WHEN k.pause_cause = 'restore' THEN
              lease.choice('to go on with the recovery that has paused it', 'leasectl recover --actor NAME --reason TEXT')
            WHEN EXISTS (SELECT FROM lease.releases AS r WHERE r.sends = k.kind) THEN
              lease.choice('to send the transfers that wait', format('leasectl resume %s --actor NAME --reason TEXT', k.kind))
            WHEN has_outbox THEN
              lease.choice('if files were deleted by mistake, to list those that can be saved',
                           format('leasectl outbox withdraw %s --dry-run', k.kind))
              || lease.choice('if all that wait should be deleted', format('leasectl resume %s --actor NAME --reason TEXT', k.kind),
                              'the files that wait in the queue')
            ELSE lease.choice('to grant them again', format('leasectl resume %s --actor NAME --reason TEXT', k.kind))
       END AS choices
  FROM lease.kinds AS k
 CROSS JOIN LATERAL (SELECT EXISTS (SELECT FROM lease.outbox_sources AS s WHERE s.kind = k.kind)) AS o (has_outbox)
  LEFT JOIN LATERAL (SELECT at, operator FROM lease.timeline WHERE kind = k.kind AND subject = k.kind AND event = 'paused'
                      ORDER BY number DESC LIMIT 1) AS t ON true
 WHERE k.is_paused ORDER BY t.at, k.kind
