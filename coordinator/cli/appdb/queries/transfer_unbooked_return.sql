-- $1 run, $2 payee, $3 the record's payment. The number and state of the unpaid payment that follows a return which a
-- restore has left for a Sender to book again.
SELECT payment + 1, sequel FROM leasehold_return
 WHERE run = $1 AND payee = $2 AND payment >= $3 AND noticed_by = 'leasectl outbox restored' AND sequel IN ('returned', 'refused')
   AND payment = (SELECT max(payment) FROM leasehold_return WHERE run = $1 AND payee = $2)
