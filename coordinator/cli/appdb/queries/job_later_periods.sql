-- The other periods of a job in an application's database that have output, with their plans; on any server.
SELECT run, COALESCE(last_position, '{}') FROM leasehold_job p
 WHERE run LIKE $1 ESCAPE '!' AND run <> $2 AND part = ''
   AND (state IN ('complete', 'finished')
        OR state = 'working' AND EXISTS (SELECT 1 FROM leasehold_job x WHERE x.run = p.run AND x.part <> '' AND x.commits > 0))
 ORDER BY run
