-- $1 run, $2 job, $3 period. A row if an operator may have made up for the period's differences outside the books.
-- Release 0.9.0 and earlier ones wrote a difference into the detail of a sent transfer.
SELECT 'dismissed' FROM leasehold_job
 WHERE run = CONCAT(LEFT($2, POSITION('/' IN $2)), '~differences', SUBSTR($2, POSITION('/' IN $2))) AND part = $3
   AND last_position LIKE '%"dismissed"%'
UNION
SELECT 'dismissed' FROM leasehold_transfer WHERE run = $1 AND state = 'sent' AND detail IS NOT NULL
