-- $1 run, $2 payee, $3 the new state, $4 receipt or NULL, $5 the operator and the reason, $6 the amount, $7 the state in which
-- the record was read, $8 the verdict, $9 the new detail or NULL.
UPDATE leasehold_transfer SET state = $3, receipt = $4, resolved_by = LEFT($5, 1000), amount = $6, verdict = $8,
       detail = COALESCE($9, detail)
 WHERE run = $1 AND payee = $2 AND state = $7
