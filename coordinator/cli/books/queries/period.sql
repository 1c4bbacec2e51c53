-- $1 a run. Its state, if the job has begun or closed it.
SELECT state FROM leasehold_job WHERE run = $1 AND part = ''
