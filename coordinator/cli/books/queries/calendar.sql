-- $1 a job. What it has noted of its calendar.
SELECT last_position FROM leasehold_job WHERE run = $1 AND part = '' AND state = 'calendar'
