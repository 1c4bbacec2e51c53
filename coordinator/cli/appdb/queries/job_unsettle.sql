-- $1 a job with its kind. Its next call reads the rows of all its periods. The count refuses a call that has read them before.
UPDATE leasehold_job SET basis = NULL, commits = commits + 1 WHERE run = $1 AND part = '' AND state = 'calendar'
