SELECT subject, since, cause, NULL AS command,
       lease.choice('to see how to start one', 'leasectl outbox forward --help')
       || CASE WHEN (SELECT k.outbox_of IS NOT NULL FROM lease.kinds k WHERE k.kind = subject)
               THEN lease.choice('if the application no longer uses this kind', format('leasectl kind set %s --outbox-of ''''', subject))
               ELSE '[]' END AS choices
  FROM lease.outbox_problems WHERE problem = 'no_forwarder' ORDER BY since, subject
