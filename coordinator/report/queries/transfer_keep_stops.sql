-- For `leasectl adopt`. $1 the detail. An unpaid transfer that is not on its way through the outbox may have been stopped.
UPDATE leasehold_transfer t SET state = 'refused', detail = $1
 WHERE t.state IN ('unsent', 'held', 'denied')
   AND NOT EXISTS (SELECT FROM lease_outbox.item i WHERE i.name = t.run || '/' || t.payee AND i.due_at < '5000-01-01')
