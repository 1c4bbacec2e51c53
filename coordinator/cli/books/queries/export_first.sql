-- $1 run, $2 a file's name. One of its transfers.
SELECT CONCAT(run, '/', MIN(payee)) FROM leasehold_transfer WHERE run = $1 AND receipt = $2 GROUP BY run
