-- $1 a sealed run. The seal that its release has copied last.
SELECT MIN(seal) FROM leasehold_due WHERE run = $1
