-- $1 run, $2 its released seal, $3 a payee. The next transfers that wait for a file, and whose amount a redo has changed.
SELECT payee, due, currency
  FROM (SELECT t.payee, t.amount, t.currency,
               COALESCE((SELECT d.amount FROM leasehold_due d
                          WHERE d.run = $1 AND d.seal = $2 AND d.payee = t.payee AND d.amount NOT LIKE '-%'), '0') AS due
          FROM leasehold_transfer t
         WHERE t.run = $1 AND t.payee > $3 AND t.receipt = '~file' AND COALESCE(t.verdict, '') <> 'restored') waiting
 WHERE CAST(due AS decimal(48, 18)) <> CAST(amount AS decimal(48, 18)) ORDER BY payee LIMIT 1000
