-- The plans of the periods in an application's database that match a pattern and come after another job, on any server.
SELECT run, last_position FROM leasehold_job WHERE run LIKE $1 ESCAPE '!' AND part = '' AND last_position LIKE '%"after"%'
