-- A run's record in an application's database, on any server.
SELECT part, COALESCE(state, ''), commits, last_position, fence, fences FROM leasehold_job WHERE run = $1 ORDER BY part
