-- The plan of a finished period and the digests of what it has read, on any server.
SELECT last_position, basis FROM leasehold_job
 WHERE run = $1 AND part = '' AND state = 'finished' AND last_position IS NOT NULL AND basis IS NOT NULL
