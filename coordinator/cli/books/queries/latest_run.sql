-- $1 a job. The run that it has finished last.
SELECT run FROM leasehold_job WHERE part = '' AND state = 'finished' AND LEFT(run, CHAR_LENGTH($1) + 1) = CONCAT($1, '/')
 ORDER BY fence DESC LIMIT 1
