-- As transfer_paid_new.sql, for a transfer that has a record. $8 is the state in which it was read.
UPDATE leasehold_transfer SET state = 'confirmed', amount = $3, receipt = $4, resolved_by = LEFT($5, 1000), detail = 'paid elsewhere',
       verdict = 'paid_elsewhere', seal = NULLIF($6, ''), sent_at = $7, account = NULL
 WHERE run = $1 AND payee = $2 AND state = $8
