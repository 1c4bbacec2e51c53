-- $1 run, $2 a payee or NULL for all, $3 the operator and the reason. The transfers wait for a file again.
UPDATE leasehold_transfer SET verdict = NULL, resolved_by = LEFT($3, 1000)
 WHERE run = $1 AND ($2 IS NULL OR payee = $2) AND verdict = 'restored'
