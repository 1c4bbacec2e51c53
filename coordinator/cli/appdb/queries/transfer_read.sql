-- $1 run, $2 payee. The members of struct transfer_record.
SELECT t.state, t.amount, d.amount, t.receipt, t.detail, released.seal, t.key_number, t.verdict, t.payment, t.currency, t.fence
  FROM (SELECT (SELECT min(seal) FROM leasehold_due WHERE run = $1) AS seal) AS released
  LEFT JOIN leasehold_due AS d ON d.run = $1 AND d.seal = released.seal AND d.payee = $2
  LEFT JOIN leasehold_transfer AS t ON t.run = $1 AND t.payee = $2
