-- Copies the row of the finished period $2 to the run $1, on any server. The period's redo is compared with that copy.
INSERT INTO leasehold_job (run, part, fence, commits, state, last_position, basis, fences)
SELECT $1, 'former', 0, 0, 'done', last_position, basis, fences FROM leasehold_job WHERE run = $2 AND part = ''
