-- The plans of the periods in an application's database that match a pattern and come after another job, on any server.
-- The last column says whether it is a release that has enqueued nothing under its present seal.
SELECT run, last_position,
       CASE WHEN REPLACE(last_position, ' ', '') LIKE '%"release":true%' AND state = 'working'
                 AND NOT EXISTS (SELECT 1 FROM leasehold_job p WHERE p.run = j.run AND p.part = 'enqueue' AND p.commits > 0)
            THEN 1 ELSE 0 END
  FROM leasehold_job j WHERE run LIKE $1 ESCAPE '!' AND part = '' AND last_position LIKE '%"after"%'
