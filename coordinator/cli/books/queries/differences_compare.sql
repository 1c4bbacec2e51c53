-- With the parameters of differences_dismissed.sql. The release's next call then compares the period, and ends its report.
UPDATE leasehold_job SET commits = commits + 1, last_position = '{"reported": true}'
 WHERE run = CONCAT(LEFT($2, POSITION('/' IN $2)), '~differences', SUBSTR($2, POSITION('/' IN $2))) AND part = $3
