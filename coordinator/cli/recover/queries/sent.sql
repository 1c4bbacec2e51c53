-- $1 kind, $2 a JSON array of transfers. Those that the coordinator remembers as sent, with the number of that payment, its
-- amount, and whether it waits for a person, as a dismissed one does too. Needs lease_operator.
SELECT a.lease, a.payment, a.amount,
       EXISTS (SELECT FROM lease.leases l WHERE l.kind = $1::text AND l.lease = a.lease AND l.state = 'dead')::int
  FROM lease.transfer_amounts($1::text, $2::text::json) a WHERE a.is_sent AND a.amount <> '0'
