-- $1 a sealed run, $2 its period. The plan of the release that has enqueued its transfers.
SELECT last_position FROM leasehold_job
 WHERE part = '' AND RIGHT(run, CHAR_LENGTH($2) + 1) = CONCAT('/', $2) AND last_position LIKE '%"transfers"%'
   AND last_position LIKE '%"release"%' AND run <> $1
