-- A coordinator reports only one of its halted topics as such. The others show here.
SELECT s.subject, s.since,
       'none of the commands that wait in the partition is decided: it is halted, or its coordinator waits for a lock or cannot'
       ' fetch it. If that coordinator''s log shows none of these, a producer has left a Kafka transaction open, which blocks'
       ' the partition until the producer ends it or its transaction.timeout.ms has passed' AS cause, NULL AS command,
       lease.choice('to see what waits, and its coordinator', 'leasectl lag')
       || lease.choice('if topics were recreated, to see where reading would resume', 'leasectl accept --all --plan') AS choices
  FROM lease.stalls AS s
 WHERE s.problem = 'no_progress'
   AND split_part(s.subject, '[', 1) NOT IN (SELECT f.subject FROM lease.coordinator_faults AS f WHERE f.problem = 'halted')
 ORDER BY s.since, s.subject
