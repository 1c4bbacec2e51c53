-- Marks a run's record as mixed, unless an attempt above the given fence wrote it. The position goes, because the
-- version in it would hold back an older one.
UPDATE leasehold_job SET state = 'mixed', fence = $2, commits = commits + 1, last_position = NULL
WHERE run = $1 AND part = '' AND fence <= $2
