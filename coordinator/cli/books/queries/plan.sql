-- $1 a run. Its plan, if it has finished.
SELECT last_position FROM leasehold_job WHERE run = $1 AND part = '' AND state = 'finished'
