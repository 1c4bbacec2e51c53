-- $1 run, $2 payee, $3 payment. Stands in for a notice of its return that the backup lacks. A person must ask the bank,
-- because the notice's id is lost and the notice may have been about another payment.
INSERT INTO leasehold_return (run, payee, payment, receipt, reason, noticed_by, sequel)
SELECT run, payee, $3, '', 'a restore has lost a notice that the bank has returned it', 'leasectl outbox restored', 'disputed'
  FROM leasehold_transfer
 WHERE run = $1 AND payee = $2
   AND NOT EXISTS (SELECT 1 FROM leasehold_return WHERE run = $1 AND payee = $2 AND payment = $3)
