-- For `leasectl adopt`. After a restore, the state of a repeated payment waits in the notice of the return until a Sender books that.
-- An operator may have stopped that payment meanwhile, so it needs another retry.
UPDATE leasehold_return SET sequel = 'refused' WHERE sequel IN ('unsent', 'held', 'denied')
