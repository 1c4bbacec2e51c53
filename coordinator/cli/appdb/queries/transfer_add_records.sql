-- Gives a record to each transfer that is due and has none. A list that a redo has replaced is not due.
-- $1 says for which amounts: 'positive', or 'negative too'.
INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures)
SELECT d.run, d.payee, 'unsent', d.amount, 0, 0, 0, 0
  FROM leasehold_due d LEFT JOIN leasehold_transfer t ON t.run = d.run AND t.payee = d.payee
 WHERE t.run IS NULL AND d.run NOT LIKE '%/~released/%'
   AND CAST(d.amount AS decimal(48, 18)) <> 0 AND (d.amount NOT LIKE '-%' OR $1 = 'negative too')
