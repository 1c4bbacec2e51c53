-- As transfer_dispute_sent.sql.
UPDATE leasehold_transfer SET state = 'returned', verdict = 'returned', resolved_by = LEFT($3, 1000), receipt = NULL
 WHERE run = $1 AND payee = $2 AND state = 'disputed'
