-- For `leasectl adopt`, after transfer_add_records.sql. Gives a record to each transfer that was due in its period's first
-- list, and has none. It may have been stopped before a redo left it out, and a later redo can make an amount due again.
INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures)
SELECT REPLACE(d.run, '/~released/', '/'), d.payee, 'unsent', '0', 0, 0, 0, 0
  FROM leasehold_due d LEFT JOIN leasehold_transfer t ON t.run = REPLACE(d.run, '/~released/', '/') AND t.payee = d.payee
 WHERE t.run IS NULL AND d.run LIKE '%/~released/%' AND CAST(d.amount AS decimal(48, 18)) <> 0
