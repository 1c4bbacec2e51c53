SELECT subject, since, cause, 'leasectl jobs ' || lease.shell_word(subject) AS command,
       lease.choice('once you have renamed or stopped the new job',
                    format('leasectl dismiss %s --actor NAME --reason TEXT', lease.shell_word(subject)))
       || lease.choice('if the established job is gone for good, and has paid none of the periods that the new one owes',
                       format('leasectl retire %s --actor NAME --reason TEXT', lease.shell_word(subject))) AS choices
  FROM lease.outbox_problems WHERE problem = 'name_taken' ORDER BY since, subject
