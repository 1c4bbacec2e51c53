SELECT subject, since, cause, 'leasectl apply --help' AS command,
       lease.choice('once you have done what the cause says', 'leasectl apply FILE')
       || lease.choice('if that database no longer applies a file with this name',
                       'leasectl apply --dismiss ' || lease.shell_word(subject)) AS choices
  FROM lease.outbox_problems WHERE problem = 'setup_differs' ORDER BY since, subject
