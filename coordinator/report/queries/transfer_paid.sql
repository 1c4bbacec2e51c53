-- As transfer_paid_new.sql, for a transfer that has a record. In these states the bank certainly does not have it.
UPDATE leasehold_transfer SET state = 'confirmed', amount = $3, receipt = $4, resolved_by = LEFT($5, 1000), detail = $6
 WHERE run = $1 AND payee = $2 AND state IN ('unsent', 'refused', 'denied')
