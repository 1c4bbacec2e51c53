-- $1 run, $2 a JSON array of payees. For each of them, its number from 1, and the columns of transfer_read.sql.
SELECT p.no, t.state, t.amount, (SELECT d.amount FROM leasehold_due AS d WHERE d.run = $1 AND d.seal = released.seal AND d.payee = p.payee),
       t.receipt, t.detail, released.seal, t.key_number, t.verdict, t.payment, t.currency, t.fence
  FROM (SELECT min(seal) AS seal FROM leasehold_due WHERE run = $1) AS released
 CROSS JOIN json_array_elements_text($2::text::json) WITH ORDINALITY AS p (payee, no)
  LEFT JOIN LATERAL (SELECT * FROM leasehold_transfer AS x WHERE x.run = $1 AND x.payee = p.payee LIMIT 1) AS t ON true
