-- $1 a run, or an empty text for all. Each period with transfers that a lost export may have listed, and how many of them have an amount.
SELECT run, COUNT(CASE WHEN CAST(amount AS decimal(48, 18)) > 0 THEN 1 END) FROM leasehold_transfer
 WHERE verdict = 'restored' AND ($1 = '' OR run = $1) GROUP BY run ORDER BY run
