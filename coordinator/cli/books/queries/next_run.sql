-- $1 a run, or ''. The next run that has a transfer. One look at the key skips all of a period's payees.
SELECT MIN(run) FROM leasehold_transfer WHERE run > $1
