-- $1 job, $2 payee, $3 key. The amount of that correction.
SELECT amount FROM leasehold_entry WHERE job = $1 AND payee = $2 AND entry_key = $3
