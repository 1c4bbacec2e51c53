SELECT subject, since, detail || '; their commands wait, and ''leasectl lag'' lists them all' AS cause, NULL AS command,
       CASE WHEN detail LIKE '%]: kafka\_%' THEN lease.choice('to check the brokers and the ACLs', 'leasectl doctor')
            ELSE lease.choice('to see where reading would resume', format('leasectl accept %s --plan', lease.shell_word(subject)))
                 || lease.choice('if the topic is to be read as it is now; producers must then resend the commands that it has lost',
                                 format('leasectl accept %s --actor NAME --reason TEXT', lease.shell_word(subject)))
                 || lease.choice('if Kafka was replaced, for all topics, once ''leasectl topics apply'' has run', 'leasectl accept --all --actor NAME --reason TEXT')
       END AS choices
  FROM (SELECT DISTINCT ON (subject) * FROM lease.coordinator_faults WHERE problem = 'halted' ORDER BY subject, since) AS f
 ORDER BY since, subject
