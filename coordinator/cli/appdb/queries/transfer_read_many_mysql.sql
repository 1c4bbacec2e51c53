-- As transfer_read_many.sql.
SELECT p.no, t.state, t.amount, d.amount, t.receipt, t.detail, released.seal, t.key_number, t.verdict, t.payment, t.currency, t.fence
  FROM (SELECT min(seal) AS seal FROM leasehold_due WHERE run = $1) AS released
 CROSS JOIN JSON_TABLE($2, '$[*]' COLUMNS (no FOR ORDINALITY, payee varchar(200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) AS p
  LEFT JOIN leasehold_due AS d ON d.run = $1 AND d.seal = released.seal AND d.payee = p.payee
  LEFT JOIN leasehold_transfer AS t ON t.run = $1 AND t.payee = p.payee
