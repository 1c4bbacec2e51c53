SELECT subject, since, cause, 'leasectl adopt --help' AS command,
       lease.choice('if the other installation is gone, or this database is a copy of the one that it serves',
                    'leasectl adopt --actor NAME --reason TEXT') AS choices
  FROM lease.outbox_problems WHERE problem = 'not_adopted' ORDER BY since, subject
