SELECT subject, since,
       'no coordinator reads the partition, so its commands are not decided. Coordinators rejoin their consumer group to mend that.'
       ' If it lasts, stop any other program that uses their group, or restart them' AS cause, NULL AS command,
       lease.choice('to compare the group''s members with the number of coordinators, and to check the ACLs', 'leasectl doctor') || lease.choice('to see what waits', 'leasectl lag') AS choices
  FROM lease.stalls WHERE problem = 'no_owner' ORDER BY since, subject
