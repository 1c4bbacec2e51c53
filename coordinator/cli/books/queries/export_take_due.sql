-- As export_changed.sql, with $4 the last payee that it has listed. Nothing has left yet, so each gets the amount that is due now.
UPDATE leasehold_transfer
   SET amount = COALESCE((SELECT d.amount FROM leasehold_due d
                           WHERE d.run = $1 AND d.seal = $2 AND d.payee = leasehold_transfer.payee AND d.amount NOT LIKE '-%'), '0')
 WHERE run = $1 AND payee > $3 AND payee <= $4 AND receipt = '~file' AND COALESCE(verdict, '') <> 'restored'
