-- $1 run, $2 payee, $3 the operator and the reason, $4 the amount. The earlier payment stands, and the bank has none under
-- the present reference.
UPDATE leasehold_transfer SET state = 'confirmed', verdict = 'paid_elsewhere', resolved_by = LEFT($3, 1000), amount = $4
 WHERE run = $1 AND payee = $2 AND state = 'disputed'
