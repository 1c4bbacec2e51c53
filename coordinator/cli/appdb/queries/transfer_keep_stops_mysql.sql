-- As transfer_keep_stops.sql. The list of kinds lets it find each row by the outbox's key.
UPDATE leasehold_transfer t SET t.state = 'refused', t.detail = $1
 WHERE t.state IN ('unsent', 'held', 'denied')
   AND NOT EXISTS (SELECT 1 FROM (SELECT DISTINCT kind FROM leasehold_outbox) k JOIN leasehold_outbox i ON i.kind = k.kind
                    WHERE i.name = CAST(CONCAT(t.run, '/', t.payee) AS BINARY) AND i.due_at < '5000-01-01' AND NOT i.has_begun)
