-- As export_waiting.sql. The outbox has its names as bytes.
SELECT NULLIF(COUNT(*), 0) FROM leasehold_outbox i
 WHERE i.kind = $2 AND LEFT(i.name, LENGTH($1) + 1) = CAST(CONCAT($1, '/') AS BINARY) AND i.due_at < '5000-01-01'
   AND COALESCE((SELECT t.state IN ('begun', 'confirmed') OR t.noticed = 1 AND COALESCE(t.receipt, '') = '~file' FROM leasehold_transfer t
                  WHERE t.run = $1 AND t.payee = CONVERT(SUBSTR(i.name, LENGTH($1) + 2) USING utf8mb4) COLLATE utf8mb4_bin), TRUE)
