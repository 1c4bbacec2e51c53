-- As note_add.sql, for a note that exists.
UPDATE leasehold_job SET last_position = $2 WHERE run = $1 AND part = 'lost'
