-- Deletes that of job_record.sql. Rows of attempts above the given fence stay.
DELETE FROM leasehold_job WHERE run = $1 AND COALESCE(fence, 0) <= $2
