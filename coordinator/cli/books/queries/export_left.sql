-- $1 run. Some transfers that still wait for a file.
SELECT CONCAT(' ', payee) FROM leasehold_transfer
 WHERE run = $1 AND receipt = '~file' AND COALESCE(verdict, '') <> 'restored' ORDER BY payee LIMIT 20
