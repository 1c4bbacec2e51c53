-- For `leasectl adopt`. $1 the detail. An unpaid transfer may have been stopped, unless its row in the outbox waits for an attempt.
UPDATE leasehold_transfer t SET state = 'refused', detail = $1
 WHERE t.state IN ('unsent', 'held', 'denied')
   AND NOT EXISTS (SELECT FROM lease_outbox.item i WHERE i.name = t.run || '/' || t.payee AND i.due_at < '5000-01-01' AND NOT i.has_begun)
