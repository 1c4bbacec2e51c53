SELECT subject, since, cause, 'leasectl jobs ' || lease.shell_word(subject) AS command,
       lease.choice('if their periods always have different names, as the batches of shards do',
                    format('leasectl dismiss %s --actor NAME --reason TEXT', lease.shell_word(subject))) AS choices
  FROM lease.outbox_problems WHERE problem = 'name_shared' ORDER BY since, subject
