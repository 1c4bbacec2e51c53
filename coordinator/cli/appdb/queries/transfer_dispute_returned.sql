-- As transfer_dispute_sent.sql. With that generation, a Sender of release 0.7.0 only lists the transfer.
UPDATE leasehold_transfer SET state = 'returned', verdict = 'returned', resolved_by = LEFT($3, 1000), receipt = NULL, generation = 0
 WHERE run = $1 AND payee = $2 AND state = 'disputed'
