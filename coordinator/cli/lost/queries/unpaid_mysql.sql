-- As unpaid.sql.
SELECT CONCAT(t.run, '/', t.payee),
       CASE WHEN EXISTS (SELECT 1 FROM leasehold_outbox i
                            WHERE i.kind = $1 AND i.name = CAST(CONCAT(t.run, '/', t.payee) AS BINARY)) THEN 1 ELSE 0 END
  FROM leasehold_transfer t WHERE t.state <> 'sent' AND LEFT(t.run, CHAR_LENGTH($2)) = $2
