-- $1 run. How many transfers the bank may or may not have made.
SELECT NULLIF(COUNT(*), 0) FROM leasehold_transfer WHERE run = $1 AND state IN ('begun', 'undecided', 'disputed')
