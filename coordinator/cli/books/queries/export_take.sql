-- $1 run, $2 its released seal, $3 the file's name, $4 the time. One statement takes the transfers, so that no two files have the same.
-- Nothing has left yet, so a transfer gets the amount that is due now, which a redo may have changed.
UPDATE leasehold_transfer
   SET receipt = $3, verdict = 'file', sent_at = $4, seal = $2,
       amount = COALESCE((SELECT d.amount FROM leasehold_due d
                           WHERE d.run = $1 AND d.seal = $2 AND d.payee = leasehold_transfer.payee AND d.amount NOT LIKE '-%'), '0')
 WHERE run = $1 AND state = 'sent' AND receipt = '~file'
