-- With the parameters of transfer_paid_new.sql. A row if that statement has recorded the payment. A Sender may have booked it already.
SELECT 1 FROM leasehold_transfer
 WHERE run = $1 AND payee = $2 AND verdict = 'paid_elsewhere' AND amount = $3 AND resolved_by = LEFT($5, 1000) AND sent_at = $7
