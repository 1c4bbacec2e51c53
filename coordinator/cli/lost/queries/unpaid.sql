-- $1 a kind of transfers, $2 a sealed job and a slash. Its transfers that are not sent, and whether each has a row in the outbox.
SELECT CONCAT(t.run, '/', t.payee),
       CASE WHEN EXISTS (SELECT FROM lease_outbox.item i WHERE i.kind = $1 AND i.name = t.run || '/' || t.payee) THEN 1 ELSE 0 END
  FROM leasehold_transfer t WHERE t.state <> 'sent' AND LEFT(t.run, CHAR_LENGTH($2)) = $2
