-- $1 the note's name, $2 its JSON. The clients compare each sealed period with these notes.
INSERT INTO leasehold_job (run, part, fence, commits, state, last_position) VALUES ($1, 'lost', 0, 0, 'done', $2)
