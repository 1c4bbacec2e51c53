-- $1 kind, $2 a JSON array of transfers. Those that the coordinator remembers as sent, with the number of that payment, its
-- amount, and whether the transfer is listed as undecided. Needs lease_operator.
SELECT a.lease, a.payment, a.amount, EXISTS (SELECT FROM lease.dead_transfers d WHERE d.kind = $1::text AND d.lease = a.lease)::int
  FROM lease.transfer_amounts($1::text, $2::text::json) a WHERE a.is_sent AND a.amount <> '0'
