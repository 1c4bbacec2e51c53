-- The plans of the periods in an application's database that match a pattern and come after another job, on any server.
-- A release that has enqueued nothing under its present seal is left out. A Sender does not repeat what an earlier seal has paid.
SELECT run, last_position FROM leasehold_job j
 WHERE run LIKE $1 ESCAPE '!' AND part = '' AND last_position LIKE '%"after"%'
   AND NOT (REPLACE(last_position, ' ', '') LIKE '%"release":true%' AND state = 'working'
            AND NOT EXISTS (SELECT 1 FROM leasehold_job p WHERE p.run = j.run AND p.part = 'enqueue' AND p.commits > 0))
