-- $1 the note's name. Its JSON.
SELECT last_position FROM leasehold_job WHERE run = $1 AND part = 'lost'
