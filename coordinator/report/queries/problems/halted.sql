SELECT subject, since, detail || '; their commands wait, and ''leasectl lag'' lists them all' AS cause, NULL AS command,
       CASE WHEN detail LIKE '%]: kafka\_%' THEN lease.choice('to check the brokers and the ACLs', 'leasectl doctor')
            ELSE lease.choice('to see where reading would resume', format('leasectl accept %s --plan', lease.shell_word(subject)))
       END AS choices
  FROM lease.coordinator_faults WHERE problem = 'halted' ORDER BY since, subject
