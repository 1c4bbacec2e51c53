-- $1 run, $2 payee, $3 the operator and the reason. A Sender then accepts the account whose mark it has left in the record.
UPDATE leasehold_transfer SET verdict = 'new_account', resolved_by = LEFT($3, 1000)
 WHERE run = $1 AND payee = $2 AND state = 'refused' AND verdict = 'other_account'
