-- The rows of periods and calendars in an application's database, on any server, or only that of the run $1. The last column
-- says whether a release has copied the period's amounts.
SELECT run, state, fence, COALESCE(last_position, '{}'),
       CASE WHEN EXISTS (SELECT 1 FROM leasehold_job n WHERE n.part = '' AND n.run = CONCAT(
              SUBSTRING(j.run FROM 1 FOR POSITION('/' IN j.run)), '~released', SUBSTRING(j.run FROM POSITION('/' IN j.run)))) THEN 1 ELSE 0 END
  FROM leasehold_job j WHERE part = '' AND run NOT LIKE '%/~%' AND $1 IN ('', run)
