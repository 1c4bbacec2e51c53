SELECT subject, since, cause, 'leasectl recover --plan' AS command,
       lease.choice('if the other installation is gone', 'leasectl recover --actor NAME --reason TEXT')
       || lease.choice('if this database is a copy of the one that it serves', 'leasectl adopt --actor NAME --reason TEXT') AS choices
  FROM lease.outbox_problems WHERE problem = 'not_adopted' ORDER BY since, subject
