-- As transfer_stop_new.sql, for a transfer whose earlier stop a retry has ended.
UPDATE leasehold_transfer SET state = 'refused', resolved_by = LEFT($3, 1000), detail = 'an operator has stopped it', verdict = 'stopped'
 WHERE run = $1 AND payee = $2 AND state = 'unsent'
