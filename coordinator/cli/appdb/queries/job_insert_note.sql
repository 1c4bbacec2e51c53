-- Adds a row that only says that something has happened to a period, on any server.
INSERT INTO leasehold_job (run, part, fence, commits, state) VALUES ($1, '', 0, 0, 'finished')
